// A time series chart, drawn with uPlot.
import { html, useEffect, useRef } from './lib/preact.js';

const height = 180;
const minSpanSeconds = 60;
const wholeSeconds = [10, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200, 10_800, 21_600, 43_200];
const clock = (seconds, apart) =>
  new Date(seconds * 1000).toLocaleTimeString(undefined, { timeStyle: apart < 60 ? 'medium' : 'short' });
const colourOf = (name) => getComputedStyle(document.documentElement).getPropertyValue(name);
const dataOf = ({ time, lines }) => [time, ...lines.map((line) => line.values)];

/** Returns the indexes of the values that have no neighbor, and therefore no line. */
const isolated = ({ data }, series) =>
  data[series].flatMap((value, index, all) => (value != null && all[index - 1] == null && all[index + 1] == null ? [index] : []));

function seriesOf({ name, colour, isBars }, hasPoints) {
  const paint = colourOf(colour);
  return isBars
    ? { label: name, fill: paint, width: 0, points: { show: false }, paths: window.uPlot.paths.bars({ size: [0.8] }) }
    : {
        label: name,
        stroke: paint,
        width: 2,
        points: { show: false, filter: hasPoints ? isolated : null, size: 7, fill: paint },
      };
}

function shade(plot, gaps = []) {
  plot.ctx.save();
  plot.ctx.fillStyle = colourOf('--line');
  for (const gap of gaps) {
    const [left, right] = gap.map((time) => plot.valToPos(time, 'x', true));
    plot.ctx.fillRect(left, plot.bbox.top, Math.max(2, right - left), plot.bbox.height);
  }
  plot.ctx.restore();
}

/** `latest` is a ref to the chart's properties, because the options outlive a render. */
function optionsOf(latest, width) {
  const { lines, stepSeconds = 0, scale, onHover } = latest.current;
  const axis = {
    stroke: colourOf('--quiet'),
    grid: { stroke: colourOf('--line'), width: 1 },
    ticks: { show: false },
    font: '12px system-ui',
  };
  const timeRange = (_, first, last) => {
    const end = last ?? Date.now() / 1000;
    return [Math.min(first ?? Infinity, end - minSpanSeconds) - stepSeconds / 2, end + stepSeconds / 2];
  };
  return {
    width,
    height,
    legend: { show: false },
    cursor: { show: Boolean(onHover), y: false, drag: { x: false }, points: { show: false } },
    hooks: {
      drawClear: [(plot) => shade(plot, latest.current.gaps)],
      setCursor: [(plot) => onHover?.(plot.cursor.idx ?? null)],
    },
    scales: { x: { range: timeRange }, y: { range: (_, low, high) => [0, Math.max(1, high * 1.1)] } },
    axes: [
      {
        ...axis,
        size: 28,
        space: 100,
        incrs: wholeSeconds,
        values: (_, times, axisNumber, space, apart) => times.map((time) => clock(time, apart)),
      },
      scale ? { ...axis, size: 68, incrs: scale.ticks, values: (_, values) => values.map(scale.format) } : { ...axis, size: 44 },
    ],
    series: [{}, ...lines.map((line) => seriesOf(line, stepSeconds > 0))],
  };
}

/**
 * `time` is in Unix seconds. Each of `lines` is { name, values, colour, isBars }, where `colour` names a variable in style.css
 * and a null value is left out. Optional: `stepSeconds` is the interval that each value covers, `gaps` lists [from, to] times to
 * shade, `scale` is { ticks, format } for the values, and `onHover` receives the index under the pointer, or null.
 */
export function Chart(properties) {
  const container = useRef(null);
  const plot = useRef(null);
  const latest = useRef(properties);
  latest.current = properties;
  useEffect(() => {
    const draw = () => {
      plot.current?.destroy();
      plot.current = new window.uPlot(
        optionsOf(latest, container.current.clientWidth),
        dataOf(latest.current),
        container.current,
      );
    };
    draw();
    const dark = matchMedia('(prefers-color-scheme: dark)');
    dark.addEventListener('change', draw);
    const resized = new ResizeObserver(() => plot.current.setSize({ width: container.current.clientWidth, height }));
    resized.observe(container.current);
    return () => {
      dark.removeEventListener('change', draw);
      resized.disconnect();
      plot.current.destroy();
    };
  }, []);
  useEffect(() => plot.current.setData(dataOf(properties)), [properties.lines[0].values]);
  return html`<div ref=${container} class="chart" role="img" aria-label=${properties.label}></div>`;
}
