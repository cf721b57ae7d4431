// Draws traffic and usage, with deploys and the autoscaler's decisions as vertical lines and critical problems as bands.

const POLL_S = { hour: 10, day: 30, week: 120 };
const MIN_RANGE_S = 600;
const DAY_S = 86400;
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

const formatNumber = (n) => String(Number(n.toPrecision(3)));
const formatPercent = (n) => `${Number(n.toFixed(n < 10 ? 2 : 0))}%`;
const formatSeconds = (n) => (n < 1 ? `${formatNumber(n * 1000)} ms` : `${formatNumber(n)} s`);

function formatTime(seconds, { day, time }) {
  const options = { weekday: day ? "short" : undefined, hourCycle: "h23" };
  if (time) Object.assign(options, { hour: "2-digit", minute: "2-digit" });
  return new Date(seconds * 1000).toLocaleString([], options);
}

const PERCENT = { format: formatPercent, least: 100, most: 100 };
const SERIES = {
  requests: { format: formatNumber, unit: "/s", least: 0.1, labelled: true },
  errors: { format: formatPercent, least: 1, most: 100, color: "bad", showsPeak: true },
  latency: { format: formatSeconds, least: 0.01, showsPeak: true },
  cpus: { format: (n) => String(Number(n.toFixed(n < 1 ? 3 : 2))), unit: " cores", least: 0.01 },
  memory: { format: formatBytes, least: 1 << 20, steps: Array.from({ length: 32 }, (_, i) => 2 ** (i + 16)) },
  replicas: { format: formatNumber, least: 1, steps: [1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4], stepped: true, labelled: true },
  hostCPU: PERCENT,
  hostMemory: PERCENT,
  disk: PERCENT,
};

let data = { step: 60, marks: [], bands: [] };

// color resolves a CSS variable, which a canvas cannot do.
function color(name) {
  note.style.outlineColor = `var(--${name})`;
  return getComputedStyle(note).outlineColor;
}

function drawBands(plot) {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.fillStyle = color("bad-soft");
  for (const band of data.bands ?? []) {
    const start = Math.max(plot.valToPos(band.start, "x", true), bbox.left);
    const end = Math.min(plot.valToPos(band.end, "x", true), bbox.left + bbox.width);
    if (end >= start) ctx.fillRect(start, bbox.top, Math.max(end - start, 3 * uPlot.pxRatio), bbox.height);
  }
  ctx.restore();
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
  for (const mark of data.marks ?? []) {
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

// peakIndex returns the index of the highest value between two indexes.
function peakIndex(values, from, to) {
  let peak = from;
  for (let i = from; i <= to; i++) if ((values[i] ?? -1) > (values[peak] ?? -1)) peak = i;
  return peak;
}

// pointedIndex is the step under the pointer. Where several share a few pixels, it is the highest, which is the one that is visible.
function pointedIndex(plot, left) {
  const reach = 3;
  const nearest = plot.posToIdx(left);
  const peak = peakIndex(plot.data[1], plot.posToIdx(left - reach), plot.posToIdx(left + reach));
  return plot.data[1][peak] > plot.data[1][nearest] ? peak : nearest;
}

// showValue puts the value under the pointer into the caption. Otherwise it shows the newest one, or the worst of the period.
function showValue(plot, figure, series) {
  const values = plot.data[1];
  const hovered = plot.cursor.idx != null && plot.cursor.left >= 0;
  let index = values.length - (values.at(-1) == null ? 2 : 1); // the current step may have no sample yet
  if (hovered) index = pointedIndex(plot, plot.cursor.left);
  else if (series.showsPeak) index = peakIndex(values, 0, values.length - 1);
  let text = "no data";
  if (values[index] != null) {
    const isPeak = !hovered && series.showsPeak && values[index] > 0;
    const time = hovered || isPeak ? `, ${formatTime(plot.data[0][index], { day: section.dataset.period === "week", time: true })}` : "";
    text = (isPeak ? "peak " : "") + series.format(values[index]) + (series.unit ?? "") + time;
  }
  figure.querySelector("figcaption span").textContent = text;
}

function openLogs(plot, event) {
  const start = plot.data[0][pointedIndex(plot, event.clientX - plot.over.getBoundingClientRect().left)];
  if (start == null) return;
  const moment = (seconds) => new Date(seconds * 1000).toISOString();
  location.href = `${section.dataset.logs}?${new URLSearchParams({ since: moment(start), until: moment(start + data.step) })}`;
}

function timeRange(_, min) {
  const end = Date.now() / 1000;
  return [Math.min(min ?? end, end - MIN_RANGE_S), end];
}

function createPlot(figure) {
  const series = SERIES[figure.dataset.series];
  const container = figure.querySelector(".plot");
  const axis = { stroke: () => color("muted"), font: `11px ${FONT}`, ticks: { show: false } };
  const caption = (plot) => showValue(plot, figure, series);
  const tone = series.color ?? "accent";
  const options = {
    width: container.clientWidth,
    height: HEIGHT,
    padding: [16, 22, 0, 0], // the right side fits half of a time label
    legend: { show: false },
    cursor: { y: false, points: { show: false }, drag: { x: false, click: () => {} }, sync: { key: "usage" } },
    scales: { x: { range: timeRange }, y: { range: (_, min, max) => [0, Math.min(Math.max(max ?? 0, series.least) * 1.15, series.most ?? Infinity)] } },
    axes: [
      {
        ...axis, size: 24, space: 52, grid: { show: false }, incrs: [60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200, DAY_S, 2 * DAY_S],
        values: (_, ticks, __, ___, increment) => ticks.map((t) => formatTime(t, { day: increment >= DAY_S, time: increment < DAY_S })),
      },
      { ...axis, size: 56, space: 26, incrs: series.steps, grid: { stroke: () => color("line"), width: 1 }, values: (_, ticks) => ticks.map(series.format) },
    ],
    series: [{}, {
      stroke: () => color(tone), fill: () => color(`${tone}-soft`), width: 1.5, paths: series.stepped ? uPlot.paths.stepped({ align: 1 }) : undefined,
      // A value between two gaps has no line.
      points: { show: false, size: 4, filter: (plot) => plot.data[1].flatMap((v, i, all) => (v != null && all[i - 1] == null && all[i + 1] == null ? [i] : [])) },
    }],
    hooks: { drawAxes: [drawBands, (plot) => drawMarks(plot, series.labelled)], setCursor: [caption], setData: [caption] },
  };
  const plot = new uPlot(options, [[], []], container);
  if (section.dataset.logs) plot.over.addEventListener("click", (event) => openLogs(plot, event));
  new ResizeObserver(() => plot.setSize({ width: container.clientWidth, height: HEIGHT })).observe(container);
  return { figure, plot };
}

const charts = [...section.querySelectorAll("figure")].map(createPlot);

async function load() {
  const response = await fetch(section.dataset.src, { headers: { "HX-Request": "true" } });
  const body = await response.json();
  if (!response.ok) throw new Error(body.message);
  data = body;
  // A young service fills its charts.
  const first = data.points.findIndex((p) => p.cpus > 0 || p.memory > 0 || p.requests > 0 || p.hostMemory != null);
  const points = data.points.slice(Math.max(first - 1, 0));
  for (const { figure, plot } of charts) {
    figure.hidden = !data.groups.includes(figure.dataset.group);
    plot.setData([points.map((p) => p.time), points.map((p) => p[figure.dataset.series] ?? null)]);
  }
  note.textContent = [
    data.marks?.length ? "Dashed lines mark deploys and automatic scaling." : "",
    data.bands?.length ? "Red bands are critical problems." : "",
    section.dataset.logs ? "Choose a time to read its logs." : "",
    data.note,
  ].join(" ").trim();
}

async function poll() {
  if (!section.isConnected) return;
  let pause = document.hidden ? 1 : POLL_S[section.dataset.period];
  try {
    if (!document.hidden) await load();
  } catch (error) {
    note.textContent = `The charts are not current. ${error.message}`;
    pause = POLL_S.hour;
  }
  setTimeout(poll, pause * 1000);
}

const redraw = () => charts.forEach(({ plot }) => plot.redraw(false));
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", redraw);
new MutationObserver(redraw).observe(document.documentElement, { attributeFilter: ["data-theme"] });

poll();
