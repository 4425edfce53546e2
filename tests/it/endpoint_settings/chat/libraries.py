"""Checks chat messages on standard input with the libraries of Slack and Microsoft. It makes no request.

Discord has no library of its own for this, so its bodies are compared with those that discord.py builds.
"""

import json
import sys

import discord
from microsoft_teams.cards import AdaptiveCard, OpenUrlAction, RichTextBlock, TextRun
from slack_sdk.models.blocks import Block


def check_slack(body):
    # to_dict() validates, including the limits on length.
    assert [Block.parse(block).to_dict() for block in body["blocks"]] == body["blocks"]


def check_teams(body):
    card = body["attachments"][0]["content"]
    AdaptiveCard.model_validate(card)
    assert not any(OpenUrlAction.model_validate(action).model_extra for action in card["actions"])
    for block in card["body"]:
        assert not RichTextBlock.model_validate(block).model_extra
        assert not any(TextRun.model_validate(run).model_extra for run in block["inlines"])


def check_discord(body):
    expected = discord.http.handle_message_parameters(
        body["content"],
        allowed_mentions=discord.AllowedMentions.none(),
        flags=discord.MessageFlags(suppress_embeds=True),
    )
    assert expected.payload == {**body, "tts": False}
    assert discord.utils.escape_mentions(body["content"]) == body["content"]


for for_slack, for_teams, for_discord in json.load(sys.stdin.buffer):
    check_slack(for_slack)
    check_teams(for_teams)
    check_discord(for_discord)
