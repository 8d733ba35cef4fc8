"""Draws request rates as an SVG bar chart."""
import html

# Requests per second, by workload and then by system.
Rates = dict[str, dict[str, float]]

WIDTH = 800
MARGIN = 20
BARS_LEFT = 260
BARS_TOP = 84
LONGEST_BAR = 460
ROW_HEIGHT = 17
GROUP_GAP = 14
LEGEND_STEP = 190
COLORS = ("#17508f", "#6aaee6", "#d98324", "#777777")


def text(x: float, y: float, content: str, attributes: str = "") -> str:
    return f'<text x="{x:g}" y="{y:g}" {attributes}>{html.escape(content)}</text>'


def box(kind: str, x: float, y: float, width: float, color: str) -> str:
    """Draws a rectangle that is aligned with text on the baseline `y`."""
    return f'<rect class="{kind}" x="{x:g}" y="{y - 12:g}" width="{width:g}" height="14" fill="{color}"/>'


def bar_chart(title: str, rates: Rates) -> str:
    """Draws one group of bars per workload. All bars share a linear scale that starts at 0."""
    systems = dict.fromkeys(system for group in rates.values() for system in group)
    colors = dict(zip(systems, COLORS))
    highest = max(rate for group in rates.values() for rate in group.values())
    shapes = [text(MARGIN, 28, title, 'font-size="15" font-weight="bold"')]
    for index, system in enumerate(systems):
        x = MARGIN + index * LEGEND_STEP
        shapes += [box("legend", x, 54, 14, colors[system]), text(x + 20, 54, system)]
    y = BARS_TOP
    for workload, group in rates.items():
        shapes.append(text(BARS_LEFT - 10, y + (len(group) - 1) * ROW_HEIGHT / 2, workload, 'text-anchor="end"'))
        for system, rate in group.items():
            length = round(rate / highest * LONGEST_BAR, 1)
            shapes += [box("bar", BARS_LEFT, y, length, colors[system]), text(BARS_LEFT + length + 6, y, f"{rate:,.0f}")]
            y += ROW_HEIGHT
        y += GROUP_GAP
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{y}" viewBox="0 0 {WIDTH} {y}" role="img" '
        'font-family="sans-serif" font-size="13" fill="#222222">',
        f"<title>{html.escape(title)}</title>",
        '<rect width="100%" height="100%" fill="#ffffff"/>',  # keeps the text readable on a dark page
        *shapes, "</svg>\n"])
