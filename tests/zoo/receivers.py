"""The web servers of the zoo. They run with their defaults if possible and restart as their documentation describes."""

import glob
import os
from dataclasses import dataclass, field
from pathlib import Path
from signal import SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2

TOP = Path(__file__).resolve().parents[2]
APPS = Path(__file__).resolve().parent / "apps"
ETC = Path(__file__).resolve().parent / "etc"
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", TOP / "target")).absolute()
PYTHON = TARGET / "zoo-python/bin"
NODE = TARGET / "zoo-node/node_modules"
BUILT = TARGET / "zoo"
JARS = ":".join(f"/usr/share/java/{name}.jar" for name in ("servlet-api", "jetty9-server", "jetty9-util", "jetty9-http", "jetty9-io"))
UWSGI = "uwsgi --plugins http,python3 --master --need-app --die-on-term --no-orphans --buffer-size 8192 --wsgi-file wsgi.py"
# SIGHUP also replaces uWSGI's HTTP router, which resets connections. A chain reload only replaces the workers.
CHAIN_RELOAD = "/bin/sh -c 'echo c >@DIR@/fifo'"
CADDY_RELOAD = "/usr/bin/caddy reload --config @DIR@/Caddyfile --force --address unix/@DIR@/admin.sock"
GUNICORN = f"{PYTHON}/gunicorn --bind 127.0.0.1:@PORT@ --worker-tmp-dir @DIR@"


@dataclass
class Receiver:
    """A server, or a proxy with a server behind it.

    These placeholders are replaced in `processes`, commands and `files`: @PORT@ (the port that Recadero connects to),
    @INNER@ (the port of the server behind the proxy), @DIR@, @LEDGER@, @APPS@, @CERTIFICATE@, @KEY@,
    @AUTHORITY@ (which has issued the certificate), @KEEP_ALIVE@.
    """

    name: str
    about: str
    # The seconds after which the server closes an idle connection. 0: it closes after each response. None: no limit.
    keep_alive: float | None
    # Commands by process name, in the order in which they are started.
    processes: dict[str, str]
    # How to restart each process gracefully: a signal, a command, or None to stop it and start it again.
    restart: dict[str, int | str | None]
    needs: tuple[str, ...] = ()
    files: dict[str, str] = field(default_factory=dict)
    scheme: str = "http"
    environment: dict[str, str] = field(default_factory=dict)
    stop_signal: int = SIGTERM
    # Whether the endpoint presents a client certificate.
    client_certificate: bool = False
    # The shorter timeout that a proxy passes on from the `Keep-Alive` header of the server behind it.
    announced: float | None = None

    def missing(self):
        """Returns the required paths that do not exist."""
        return [path for path in self.needs if not glob.glob(str(path))]

    def stops(self):
        """Whether connections are refused during a restart."""
        return None in self.restart.values()


def python(name, about, keep_alive, command, restart, **more):
    return Receiver(name, about, keep_alive, {"server": command}, {"server": restart}, needs=(PYTHON / command.split()[0].split("/")[-1],), **more)


def script(name, about, keep_alive, command, *needs, **more):
    return Receiver(name, about, keep_alive, {"server": command}, {"server": None}, needs=needs, **more)


NGINX = "/usr/sbin/nginx -c @DIR@/{} -p @DIR@ -e stderr"

ALL = [
    Receiver(
        "uwsgi-http", "uWSGI `--http`", 0, {"server": f"{UWSGI} --lazy-apps --master-fifo @DIR@/fifo --http 127.0.0.1:@PORT@"}, {"server": CHAIN_RELOAD},
        needs=("/usr/bin/uwsgi-core", "/usr/lib/uwsgi/plugins/python3_plugin.so"),
    ),
    Receiver(
        "uwsgi-http-keepalive", "uWSGI `--http --http-keepalive=1`", 1,
        {"server": f"{UWSGI} --http 127.0.0.1:@PORT@ --http-keepalive=1 --add-header Connection:Keep-Alive"
            " --lazy-apps --master-fifo @DIR@/fifo"}, {"server": CHAIN_RELOAD},
        needs=("/usr/bin/uwsgi-core", "/usr/lib/uwsgi/plugins/python3_plugin.so"),
    ),
    Receiver(
        "uwsgi-http-socket", "uWSGI `--http-socket`", 0, {"server": f"{UWSGI} --http-socket 127.0.0.1:@PORT@"}, {"server": SIGHUP},
        needs=("/usr/bin/uwsgi-core", "/usr/lib/uwsgi/plugins/python3_plugin.so"),
    ),
    python("gunicorn-sync", "gunicorn, sync", 0, f"{GUNICORN} wsgi", SIGHUP),
    python("gunicorn-gthread", "gunicorn, gthread", 2, f"{GUNICORN} --threads 4 wsgi", SIGHUP),
    python("uvicorn", "uvicorn", 5, f"{PYTHON}/uvicorn --host 127.0.0.1 --port @PORT@ --no-access-log asgi:application", None),
    python(
        "hypercorn-tls", "hypercorn, TLS", 5,
        f"{PYTHON}/hypercorn --bind 127.0.0.1:@PORT@ --certfile @CERTIFICATE@ --keyfile @KEY@ asgi:application", None, scheme="https",
    ),
    Receiver(
        "hypercorn-http2", "hypercorn over HTTP/2, behind TLS that offers h2 alone", 5,
        {
            "server": f"{PYTHON}/hypercorn --bind 127.0.0.1:@INNER@ asgi:application",
            "front": NGINX.format("nginx-stream.conf"),
        },
        {"server": None, "front": None}, needs=(PYTHON / "hypercorn", "/usr/sbin/nginx", "/usr/lib/nginx/modules/ngx_stream_module.so"),
        files={"nginx-stream.conf": "nginx-stream.conf"}, scheme="https",
    ),
    python("waitress", "waitress", 120, f"{PYTHON}/waitress-serve --listen=127.0.0.1:@PORT@ wsgi:application", None, stop_signal=SIGINT),
    python("flask", "Flask's development server", 0, f"{PYTHON}/flask --app flask_app run --port @PORT@", None, stop_signal=SIGINT),
    Receiver(
        "django", "Django's development server", None, {"server": f"{PYTHON}/python django_app.py runserver --noreload 127.0.0.1:@PORT@"},
        {"server": None}, needs=(PYTHON / "django-admin",), stop_signal=SIGINT,
    ),
    script("node", "Node's `http`", 5, "node http.js", "/usr/bin/node"),
    script("node-http2", "Node's `http2` (refuses HTTP/1.1)", None, "node http2.js", "/usr/bin/node", "/usr/bin/openssl", scheme="https"),
    script("express", "Express", 5, "node express.js", NODE / "express", environment={"NODE_PATH": str(NODE)}),
    script("php", "PHP's built-in server", 0, "php -S 127.0.0.1:@PORT@ receiver.php", "/usr/bin/php", stop_signal=SIGINT),
    Receiver(
        "apache-php-fpm", "Apache with PHP-FPM", 5,
        {"fpm": "@PHP_FPM@ --fpm-config @DIR@/php-fpm.conf", "server": "/usr/sbin/apache2 -f @DIR@/apache.conf -DFOREGROUND"},
        {"fpm": SIGUSR2, "server": SIGUSR1}, needs=("/usr/sbin/apache2", "/usr/sbin/php-fpm*"),
        files={"apache.conf": "apache.conf", "php-fpm.conf": "php-fpm.conf"},
    ),
    Receiver(
        "nginx-1s", "nginx, `keepalive_timeout 1s`", 1, {"server": NGINX.format("nginx.conf")}, {"server": SIGHUP},
        needs=("/usr/sbin/nginx",), files={"nginx.conf": "nginx.conf"},
    ),
    Receiver(
        "nginx-75s", "nginx, `keepalive_timeout 75s`", 75, {"server": NGINX.format("nginx.conf")}, {"server": SIGHUP},
        needs=("/usr/sbin/nginx",), files={"nginx.conf": "nginx.conf"},
    ),
    Receiver(
        "nginx-client-certificate", "nginx, `ssl_verify_client on`", 5, {"server": NGINX.format("nginx.conf")}, {"server": SIGHUP},
        needs=("/usr/sbin/nginx",), files={"nginx.conf": "nginx-client-certificate.conf"}, scheme="https", client_certificate=True,
    ),
    Receiver(
        "nginx-gunicorn", "nginx in front of gunicorn", 75,
        {"server": f"{GUNICORN} wsgi".replace("@PORT@", "@INNER@"), "front": NGINX.format("nginx-proxy.conf")},
        {"front": SIGHUP, "server": SIGHUP}, needs=("/usr/sbin/nginx", PYTHON / "gunicorn"), files={"nginx-proxy.conf": "nginx-proxy.conf"},
    ),
    Receiver(
        "haproxy-node", "HAProxy in front of Node", 50,
        {"server": "env ZOO_PORT=@INNER@ node http.js", "front": "/usr/sbin/haproxy -W -f @DIR@/haproxy.cfg"},
        {"front": SIGUSR2}, needs=("/usr/sbin/haproxy", "/usr/bin/node"), files={"haproxy.cfg": "haproxy.cfg"}, announced=5,
    ),
    Receiver(
        "caddy-go", "Caddy in front of Go", 300,
        {"server": f"env ZOO_PORT=@INNER@ {BUILT}/go-receiver", "front": "/usr/bin/caddy run --config @DIR@/Caddyfile"},
        {"front": CADDY_RELOAD}, needs=("/usr/bin/caddy", BUILT / "go-receiver"),
        files={"Caddyfile": "Caddyfile"},
    ),
    script("go", "Go's `net/http`", None, f"{BUILT}/go-receiver", BUILT / "go-receiver"),
    Receiver(
        "puma", "Puma", 20, {"server": "puma -b tcp://127.0.0.1:@PORT@ config.ru"}, {"server": SIGUSR2}, needs=("/usr/bin/puma",),
    ),
    Receiver(
        "puma-cluster", "Puma, two workers, phased restart", 20,
        {"server": "puma -w 2 -b tcp://127.0.0.1:@PORT@ config.ru"}, {"server": SIGUSR1}, needs=("/usr/bin/puma",),
    ),
    script("webrick", "WEBrick", 30, "ruby webrick.rb", "/usr/share/rubygems-integration/all/gems/webrick-*"),
    script(
        "tomcat", "Tomcat", 20, "sh /usr/share/tomcat10/bin/catalina.sh run",
        "/usr/share/tomcat10/lib/catalina.jar", BUILT / "tomcat/TomcatReceiver.class",
        files={"conf/server.xml": "tomcat-server.xml", "webapps/ROOT/WEB-INF/web.xml": "tomcat-web.xml"},
        environment={"CATALINA_BASE": "@DIR@", "CATALINA_HOME": "/usr/share/tomcat10", "JAVA_OPTS": "-Xmx64m -XX:TieredStopAtLevel=1"},
    ),
    script(
        "jetty", "Jetty", 30, f"java -Xmx64m -XX:TieredStopAtLevel=1 -cp {BUILT}/jetty:{JARS} JettyReceiver",
        "/usr/share/java/jetty9-server.jar", BUILT / "jetty/JettyReceiver.class",
    ),
]
