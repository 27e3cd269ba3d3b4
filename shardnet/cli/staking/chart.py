"""Draws SVG line charts: one panel per measure, and one line per compared case."""

from __future__ import annotations

import itertools
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from html import escape
from pathlib import Path

from primitives.errors import InvalidConfig
from primitives.support.texts import printable

WIDTH = 960
PANEL_HEIGHT = 260
LEFT = 64
"""Margin to the left of the plot area of a panel, in pixels."""
RIGHT = 16
"""Margin to the right of the plot area of a panel, in pixels."""
TOP = 40
"""Margin above the plot area of a panel, in pixels."""
BOTTOM = 32
"""Margin below the plot area of a panel, in pixels."""
LABEL_HEIGHT = 20
"""Height of the label below a horizontal axis, in pixels."""
HEAD = 44
"""Height of the chart's title, in pixels."""
NAMES_HEIGHT = 20
"""Height of one legend row, in pixels."""
COLOURS = ("#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9", "#8c6bb1", "#7f7f7f")
"""Line colours that colour-blind readers can distinguish, based on the Okabe-Ito palette."""
STYLE = """
text { font: 13px system-ui, sans-serif; fill: #333 } .title { font-size: 17px; font-weight: 600 } .panel { font-weight: 600 }
.grid { stroke: #ddd } .zero { stroke: #888 } .line { fill: none; stroke-width: 2 } .paper { fill: #fff }
@media (prefers-color-scheme: dark) { text { fill: #ddd } .grid { stroke: #444 } .zero { stroke: #999 } .paper { fill: #1b1b1b } }
"""

Lines = Mapping[str, Sequence[float]]
"""The lines of one chart panel: each line's values, keyed by its name."""


@dataclass(frozen=True, slots=True)
class Axis:
    """The horizontal axis of every panel. Positions run from 0 at its left end to 1 at its right end."""

    ticks: Mapping[float, str]
    """The text at each labelled position."""
    points: Sequence[float] = ()
    """The position of each value of a line, which gets a dot there. Without positions, the values are evenly spaced and have no dots."""
    label: str = ""


def year_axis(years: int) -> Axis:
    """Return an axis for lines whose values are evenly spaced over `years` years."""
    step = max(math.ceil(years / 10), 1)
    return Axis({year / years: str(year) for year in range(0, years + 1, step)})


def number_axis(numbers: Sequence[float], label: str) -> Axis:
    """Return an axis with round ticks for lines that have one value at each of `numbers`."""
    ticks = _ticks(min(numbers), max(numbers))
    low = ticks[0]
    span = ticks[-1] - low or 1
    return Axis({(tick - low) / span: f"{tick:.15g}" for tick in ticks}, [(number - low) / span for number in numbers], label)


def require_svg_name(chart: Path | None) -> None:
    """Raise InvalidConfig if the file name given to --chart promises another image format."""
    if chart is not None and chart.suffix.lower() in (".png", ".jpg", ".jpeg", ".pdf"):
        raise InvalidConfig("--chart", f"the chart's file name does not end in .svg: name a file like {chart.with_suffix('.svg')}")


def draw_chart(title: str, panels: Mapping[str, Lines], axis: Axis) -> str:
    """Return an SVG line chart with two panels per row. `panels` maps each panel's title to its lines."""
    names = list(dict.fromkeys(name for lines in panels.values() for name in lines))
    colours = dict(zip(names, itertools.cycle(COLOURS)))
    width = WIDTH // 2 if len(panels) > 1 else WIDTH - RIGHT
    row_height = PANEL_HEIGHT + (LABEL_HEIGHT if axis.label else 0)
    legend, rows = _legend(colours)
    top = HEAD + rows * NAMES_HEIGHT
    height = top + row_height * math.ceil(len(panels) / 2)
    heading = f'<text class="title" x="16" y="26">{_as_xml(title)}</text>'
    parts = [f'<rect class="paper" width="{WIDTH}" height="{height}"/>', heading, legend]
    for place, (label, lines) in enumerate(panels.items()):
        x = place % 2 * width
        y = top + place // 2 * row_height
        parts.append(f'<g transform="translate({x} {y})">{_panel(label, lines, colours, width, axis)}</g>')
    head = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" role="img" aria-label="{_as_xml(title)}">'
    return "\n".join((head, f"<style>{STYLE}</style>", *parts, "</svg>")) + "\n"


def _as_xml(text: str) -> str:
    """Escape text for SVG. XML allows no control characters, not even as entities."""
    return escape(printable(text))


def _dashes(name: str, colours: Mapping[str, str]) -> str:
    """Return the SVG attribute that draws a line dashed if an earlier line has its colour. Otherwise return an empty string."""
    return ' stroke-dasharray="4 3"' if list(colours).index(name) >= len(COLOURS) else ""


def _legend(colours: Mapping[str, str]) -> tuple[str, int]:
    """Return the legend as SVG, and its number of rows."""
    parts = []
    x = 16
    row = 0
    for name, colour in colours.items():
        width = 48 + 8 * len(name)
        if x > 16 and x + width > WIDTH:
            x = 16
            row = row + 1
        y = HEAD + row * NAMES_HEIGHT
        if dashes := _dashes(name, colours):
            parts.append(f'<path d="M{x} {y - 2}h18" stroke="{colour}" stroke-width="4"{dashes}/>')
        else:
            parts.append(f'<rect x="{x}" y="{y - 4}" width="18" height="4" fill="{colour}"/>')
        parts.append(f'<text x="{x + 24}" y="{y + 3}">{_as_xml(name)}</text>')
        x += width
    return "".join(parts), row + 1


def _panel(label: str, lines: Lines, colours: Mapping[str, str], width: int, axis: Axis) -> str:
    values = [value for line in lines.values() for value in line]
    ticks = _ticks(min(*values, 0.0), max(*values, 0.0))
    low = ticks[0]
    high = ticks[-1]
    right = width - RIGHT
    bottom = PANEL_HEIGHT - BOTTOM

    def across(part: float) -> float:
        return LEFT + part * (right - LEFT)

    def up(value: float) -> float:
        return bottom - (value - low) / (high - low) * (bottom - TOP)

    parts = [f'<text class="panel" x="{LEFT}" y="{TOP - 16}">{_as_xml(label)}</text>']
    for tick in ticks:
        kind = "grid" if tick else "zero"
        parts.append(f'<line class="{kind}" x1="{LEFT}" x2="{right}" y1="{up(tick):.1f}" y2="{up(tick):.1f}"/>')
        parts.append(f'<text x="{LEFT - 8}" y="{up(tick) + 4:.1f}" text-anchor="end">{tick:.7g}</text>')
    for position, text in axis.ticks.items():
        parts.append(f'<text x="{across(position):.1f}" y="{bottom + 20}" text-anchor="middle">{_as_xml(text)}</text>')
    if axis.label:
        parts.append(f'<text x="{across(0.5):.1f}" y="{bottom + 20 + LABEL_HEIGHT}" text-anchor="middle">{_as_xml(axis.label)}</text>')
    for name, line in lines.items():
        positions = axis.points or [place / max(len(line) - 1, 1) for place in range(len(line))]
        spots = [(across(position), up(value)) for position, value in zip(positions, line, strict=True)]
        points = " ".join(f"{x:.1f},{y:.1f}" for x, y in spots)
        stroke = f'stroke="{colours[name]}"{_dashes(name, colours)}'
        parts.append(f'<polyline class="line" {stroke} points="{points}"><title>{_as_xml(name)}</title></polyline>')
        if axis.points:
            parts += [f'<circle cx="{x:.1f}" cy="{y:.1f}" r="3" fill="{colours[name]}"/>' for x, y in spots]
    return "".join(parts)


def _ticks(low: float, high: float) -> list[float]:
    """Return about five round axis values that cover the range from `low` to `high`."""
    span = max(high - low, 1e-9)
    rough = span / 5
    size = 10 ** math.floor(math.log10(rough))
    step = next(size * factor for factor in (1, 2, 5, 10) if size * factor >= rough)
    first = math.floor(low / step)
    last = math.ceil(high / step)
    return [round(place * step, 12) for place in range(first, max(last, first + 1) + 1)]
