// A time series chart, drawn with uPlot.
import { html, useEffect, useRef } from './lib/preact.js';

const height = 180;
const minSpanSeconds = 60;
const wholeSeconds = [10, 30, 60, 120, 300, 600, 1200, 1800];
const clock = (seconds, apart) =>
  new Date(seconds * 1000).toLocaleTimeString(undefined, { timeStyle: apart < 60 ? 'medium' : 'short' });

/** `time` is in Unix seconds. Each of `lines` is { name, values, colour }, where `colour` names a variable in style.css. */
export function Chart({ label, time, lines }) {
  const container = useRef(null);
  const plot = useRef(null);
  useEffect(() => {
    const colour = (name) => getComputedStyle(document.documentElement).getPropertyValue(name);
    const draw = () => {
      plot.current?.destroy();
      const axis = {
        stroke: colour('--quiet'),
        grid: { stroke: colour('--line'), width: 1 },
        ticks: { show: false },
        font: '12px system-ui',
      };
      plot.current = new window.uPlot(
        {
          width: container.current.clientWidth,
          height,
          legend: { show: false },
          cursor: { show: false },
          scales: {
            x: {
              range: (_, first, last) => [
                Math.min(first ?? Infinity, (last ?? Date.now() / 1000) - minSpanSeconds),
                last ?? Date.now() / 1000,
              ],
            },
            y: { range: (_, low, high) => [0, Math.max(1, high * 1.1)] },
          },
          axes: [
            {
              ...axis,
              size: 28,
              space: 100,
              incrs: wholeSeconds,
              values: (_, times, axisNumber, space, apart) => times.map((time) => clock(time, apart)),
            },
            { ...axis, size: 44 },
          ],
          series: [
            {},
            ...lines.map((line) => ({ label: line.name, stroke: colour(line.colour), width: 2, points: { show: false } })),
          ],
        },
        [time, ...lines.map((line) => line.values)],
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
  useEffect(() => plot.current.setData([time, ...lines.map((line) => line.values)]));
  return html`<div ref=${container} class="chart" role="img" aria-label=${label}></div>`;
}
