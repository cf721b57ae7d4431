// Draws the last hour of usage, with the autoscaler's decisions as vertical lines.

const INTERVAL_S = 10; // the resolution of the samples
const MIN_RANGE_S = 300;
const HEIGHT = 140;
const LABEL_GAP = 44;
const FONT = getComputedStyle(document.body).fontFamily;

const section = document.getElementById("charts");
const note = section.querySelector(".note");

function formatBytes(bytes) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const exponent = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  return `${Number((bytes / 1024 ** exponent).toPrecision(3))} ${units[exponent]}`;
}

function formatTime(seconds, precise) {
  const options = { hour: "2-digit", minute: "2-digit", second: precise ? "2-digit" : undefined, hourCycle: "h23" };
  return new Date(seconds * 1000).toLocaleTimeString([], options);
}

const SERIES = {
  cpus: { format: (n) => String(Number(n.toFixed(n < 1 ? 3 : 2))), unit: " cores", least: 0.01 },
  memory: { format: formatBytes, unit: "", least: 1 << 20, steps: Array.from({ length: 32 }, (_, i) => 2 ** (i + 16)) },
  replicas: { format: String, unit: "", least: 1, steps: [1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4], stepped: true },
};

let marks = [];

// color resolves a CSS variable, which a canvas cannot do.
function color(name) {
  note.style.outlineColor = `var(--${name})`;
  return getComputedStyle(note).outlineColor;
}

function drawMarks(plot, labelled) {
  const { ctx, bbox } = plot;
  const scale = uPlot.pxRatio;
  ctx.save();
  ctx.strokeStyle = ctx.fillStyle = color("mark");
  ctx.lineWidth = scale;
  ctx.setLineDash([4 * scale, 3 * scale]);
  ctx.font = `${11 * scale}px ${FONT}`;
  ctx.textAlign = "right";
  ctx.textBaseline = "bottom";
  let lastLabel = Infinity;
  for (const mark of marks) {
    const x = Math.round(plot.valToPos(mark.time, "x", true));
    if (x < bbox.left || x > bbox.left + bbox.width) continue;
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
    if (labelled && lastLabel - x > LABEL_GAP * scale) {
      ctx.fillText(mark.text, x, bbox.top);
      lastLabel = x;
    }
  }
  ctx.restore();
}

// showValue puts the value under the cursor, or else the newest one, into the caption.
function showValue(plot, figure, series) {
  const hovered = plot.cursor.idx != null;
  const index = hovered ? plot.cursor.idx : plot.data[0].length - 1;
  const value = plot.data[1][index];
  const time = hovered ? ` at ${formatTime(plot.data[0][index], true)}` : "";
  figure.querySelector("figcaption span").textContent = value == null ? "no samples" : series.format(value) + series.unit + time;
}

function timeRange(_, min, max) {
  const end = Math.max(max ?? Date.now() / 1000, marks[0]?.time ?? 0);
  return [Math.min(min ?? end, end - MIN_RANGE_S), end];
}

function createPlot(figure) {
  const series = SERIES[figure.dataset.series];
  const container = figure.querySelector(".plot");
  const axis = { stroke: () => color("muted"), font: `11px ${FONT}`, ticks: { show: false } };
  const caption = (plot) => showValue(plot, figure, series);
  const options = {
    width: container.clientWidth,
    height: HEIGHT,
    padding: [16, 22, 0, 0], // the right side fits half of a time label
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, sync: { key: "usage" } },
    scales: { x: { range: timeRange }, y: { range: (_, min, max) => [0, Math.max(max ?? 0, series.least) * 1.15] } },
    axes: [
      { ...axis, size: 24, space: 64, incrs: [60, 120, 300, 600, 900, 1800, 3600], grid: { show: false }, values: (_, ticks) => ticks.map((t) => formatTime(t)) },
      { ...axis, size: 56, space: 26, incrs: series.steps, grid: { stroke: () => color("line"), width: 1 }, values: (_, ticks) => ticks.map(series.format) },
    ],
    series: [{}, { stroke: () => color("accent"), fill: () => color("accent-soft"), width: 1.5, points: { show: false }, paths: series.stepped ? uPlot.paths.stepped({ align: 1 }) : undefined }],
    hooks: { draw: [(plot) => drawMarks(plot, series.stepped)], setCursor: [caption], setData: [caption] },
  };
  const plot = new uPlot(options, [[], []], container);
  new ResizeObserver(() => plot.setSize({ width: container.clientWidth, height: HEIGHT })).observe(container);
  return { key: figure.dataset.series, plot };
}

// withGaps interrupts the line where no task has a sample, including up to the present.
function withGaps(points) {
  const out = [];
  for (const point of points) {
    const last = out.at(-1);
    if (last && point.time - last.time > INTERVAL_S) out.push({ time: last.time + INTERVAL_S });
    out.push(point);
  }
  const now = Date.now() / 1000;
  if (out.length && now - out.at(-1).time > 6 * INTERVAL_S) out.push({ time: now });
  return out;
}

const charts = [...section.querySelectorAll("figure")].map(createPlot);

async function load() {
  const response = await fetch(section.dataset.src, { headers: { "HX-Request": "true" } });
  const body = await response.json();
  if (!response.ok) throw new Error(body.message);
  marks = body.marks ?? [];
  const points = withGaps(body.points);
  for (const { key, plot } of charts) plot.setData([points.map((p) => p.time), points.map((p) => p[key] ?? null)]);
  note.textContent = [marks.length ? "Dashed lines mark the autoscaler's decisions." : "", body.note].join(" ").trim();
}

async function poll() {
  if (!section.isConnected) return;
  try {
    if (!document.hidden) await load();
  } catch (error) {
    note.textContent = `The charts are not current. ${error.message}`;
  }
  setTimeout(poll, document.hidden ? 1000 : INTERVAL_S * 1000);
}

const redraw = () => charts.forEach(({ plot }) => plot.redraw(false));
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", redraw);
new MutationObserver(redraw).observe(document.documentElement, { attributeFilter: ["data-theme"] });

poll();
