"""Draws SVG bar charts. A chart has its own background, so it is readable on light and dark pages."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from html import escape

from shardnet.cli.staking.chart import COLOURS, STYLE

WIDTH_MIN = 840
"""Width of a chart with few bars. All lengths are in pixels."""
HEIGHT = 340
MARGIN = 20
BASELINE = 290
"""Distance from the top of the chart to the foot of the bars."""
BAR_HEIGHT_MAX = 160
BAR_WIDTH = 56
BAR_GAP = 6
LINE_HEIGHT = 17


@dataclass(frozen=True, slots=True)
class Panel:
    """One measure of a chart, with a bar per network. Bars start at zero."""

    title: str
    values: Sequence[float]
    texts: Sequence[str]
    """The text above each bar."""
    full_scale: float = 0
    """The value of a bar of full height, unless one of `values` is larger."""


def draw_bars(
    title: str, conditions: str, networks: Sequence[str], panels: Sequence[Panel], *, has_warnings: bool, notes: Sequence[str] = ()
) -> str:
    """Return an SVG chart with the panels side by side. `networks` has the label below each bar, of one or two lines."""
    whole_width = max(WIDTH_MIN, MARGIN + len(panels) * (MARGIN + len(networks) * (BAR_WIDTH + BAR_GAP)))
    height = HEIGHT + (len(notes) + 1) * LINE_HEIGHT if notes else HEIGHT
    width = (whole_width - MARGIN) / len(panels)
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {whole_width} {height}" role="img" aria-label="{escape(title)}">',
        f"<style>{STYLE}</style>",
        f'<rect class="paper" width="{whole_width}" height="{height}" rx="6"/>',
        f'<text class="title" x="{MARGIN}" y="30">{escape(title)}</text>',
        f'<text x="{MARGIN}" y="52">{escape(conditions)}</text>',
    ]
    if has_warnings:
        parts.append(f'<text x="{whole_width - MARGIN}" y="30" text-anchor="end">This run had warnings</text>')
    for place, panel in enumerate(panels):
        parts += _panel(panel, networks, MARGIN + place * width, width - MARGIN, COLOURS[place])
    parts += [f'<text x="{MARGIN}" y="{HEIGHT + number * LINE_HEIGHT}">{escape(note)}</text>' for number, note in enumerate(notes, 1)]
    return "\n".join([*parts, "</svg>"]) + "\n"


def _panel(panel: Panel, networks: Sequence[str], left: float, width: float, colour: str) -> list[str]:
    parts = [f'<text class="panel" x="{left + width / 2:.1f}" y="92" text-anchor="middle">{escape(panel.title)}</text>']
    highest = max(panel.full_scale, *panel.values) or 1
    for place, (network, value, text) in enumerate(zip(networks, panel.values, panel.texts, strict=True)):
        middle = left + (place + 0.5) * width / len(networks)
        height = BAR_HEIGHT_MAX * value / highest
        top = BASELINE - height
        parts.append(f'<rect x="{middle - BAR_WIDTH / 2:.1f}" y="{top:.1f}" width="{BAR_WIDTH}" height="{height:.1f}" fill="{colour}"/>')
        parts.append(_centred(text, middle, top - 6))
        parts += [_centred(line, middle, BASELINE + number * LINE_HEIGHT) for number, line in enumerate(network.splitlines(), 1)]
    return [*parts, f'<line class="zero" x1="{left:.1f}" x2="{left + width:.1f}" y1="{BASELINE}" y2="{BASELINE}"/>']


def _centred(text: str, x: float, y: float) -> str:
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="middle">{escape(text)}</text>'
