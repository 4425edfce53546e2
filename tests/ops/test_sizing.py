"""Derives the table of docs/operations/sizing.md from the measurements of docs/operations/performance.md."""

import math
import re
import unittest

from project import read

SIZING, PERFORMANCE = read("docs/operations/sizing.md"), read("docs/operations/performance.md")


def row(text, label):
    """The first number of each cell in the row with this label."""
    (cells,) = re.findall(rf"^\| {re.escape(label)} \|(.*)\|$", text, re.M)
    return [float(re.search(r"[\d,.]+", cell)[0].replace(",", "")) for cell in cells.split("|")]


def term(name):
    """The factor of a term in the formula for the memory of Redis."""
    return int(re.search(rf"\+ (\d+) \* {name}$", SIZING, re.M)[1])


class Table(unittest.TestCase):
    def test_every_figure_follows_from_the_measurements(self):
        _, redis_us, serve_us = row(PERFORMANCE, "three shards, four queues")
        rules = {
            "cores in use, Redis": lambda rate, _: rate * redis_us / 1e6,
            "Redis primaries": lambda rate, _: math.ceil(2 * rate * redis_us / 1e6),
            "cores in use, Recadero": lambda rate, _: rate * serve_us / 1e6,
            "queues": lambda rate, _: math.ceil(rate / 2_000),
            "permits in use": lambda rate, _: 2 * rate * 0.2,
            "deliverers with the default `RECADERO_MAX_INFLIGHT`": lambda rate, _: math.ceil(2 * rate * 0.2 / 384),
            "GB of Redis for endpoints and event ids": lambda rate, endpoints: (
                (term("endpoints") * endpoints + term("ids") * rate * 3_600 * 1.25) / 1e9
            ),
            "GB of Redis for an hour of waiting events": lambda rate, _: rate * 3_600 * (0.4 * 1_024 + 130) / 1e9,
            "GB of RabbitMQ's disk for an hour without Redis": lambda rate, _: rate * 3_600 * 1_024 * 2 / 1e9,
        }
        loads = list(zip(row(SIZING, "events per second"), row(SIZING, "endpoints"), strict=True))
        self.assertEqual([rate for rate, _ in loads], [1_000, 10_000])
        table = SIZING.split("\n## Estimates\n")[1].split("\n## ")[0]
        self.assertEqual(re.findall(r"^\| ([^|]+) \|", table, re.M)[2:], list(rules))
        for label, rule in rules.items():
            for load, figure in zip(loads, row(SIZING, label), strict=True):
                self.assertAlmostEqual(figure / rule(*load), 1, delta=0.03, msg=f"{label} for {load}")


if __name__ == "__main__":
    unittest.main()
