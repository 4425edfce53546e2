"""A Django receiver for the development server."""

import sys

from django.conf import settings
from django.core.management import execute_from_command_line
from django.http import HttpResponse
from django.urls import path
from django.views.decorators.csrf import csrf_exempt

from receipt import take

settings.configure(DEBUG=True, SECRET_KEY="zoo", ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"])


@csrf_exempt
def receive(request):
    status = take(request.body, request.headers.get("X-Webhook-Signature", ""), request.headers.get("webhook-id", ""))
    # Without a length, which a project's default middleware adds, the server closes the connection.
    return HttpResponse(status=status, headers={"Content-Length": "0"})


urlpatterns = [path("", receive)]

if __name__ == "__main__":
    execute_from_command_line(sys.argv)
