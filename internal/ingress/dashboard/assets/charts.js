// Draws the overview's charts from statistics.ChartData. The "Chart data" table has the same values.
"use strict";

(() => {
  const color = (name, selector = ":root") => getComputedStyle(document.querySelector(selector)).getPropertyValue(name).trim();
  const timeZone = document.body.dataset.zone;
  const format = (seconds, options) => new Date(seconds * 1000).toLocaleString("en-GB", { timeZone, ...options });
  const time = { hour: "2-digit", minute: "2-digit" }, day = { day: "numeric", month: "short" };

  function plot(id, times, { series, values, range, yAxis }) {
    const element = document.getElementById(id), step = times[1] - times[0];
    const axis = { stroke: color("--dim"), font: `11px ${color("font-family")}`, ticks: { show: false }, grid: { stroke: color("--line"), width: 1 } };
    return new uPlot({
      width: element.clientWidth,
      height: 170,
      padding: [14, 20, 0, 0],
      cursor: { y: false, drag: { x: false }, points: { show: false } },
      tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), timeZone === "UTC" ? "Etc/UTC" : timeZone),
      scales: { x: { range: [times[0] - step / 2, times.at(-1) + step / 2] }, y: { range } },
      axes: [
        { ...axis, size: 26, space: 64, grid: { show: false }, values: (_, ticks) => ticks.map((t) => format(t, format(t, time) === "00:00" ? day : time)) },
        { ...axis, ...yAxis },
      ],
      series: [{ label: " ", value: (_, t) => t === null ? timeZone : format(t, { ...day, ...time, timeZoneName: "short" }) }, ...series],
    }, [times, ...values], element);
  }

  // The bars are stacked by drawing cumulative sums, largest first.
  function throughput(data) {
    const layers = [["Skipped", ".quiet"], ["Failed", ".bad"], ["Unknown", ".doubt"], ["Sent", ".good"]];
    const compact = new Intl.NumberFormat("en", { notation: "compact" });
    return plot("throughput", data.Times, {
      series: layers.map(([label, tone]) => ({
        label, fill: color("--mark", tone), width: 0, points: { show: false }, paths: uPlot.paths.bars({ size: [0.72, 32] }),
        value: (_plot, _sum, _series, i) => data[label][i]?.toLocaleString("en") ?? "",
      })),
      values: layers.map((_, layer) => data.Times.map((_, i) => layers.slice(layer).reduce((sum, [label]) => sum + data[label][i], 0))),
      range: (_plot, _min, max) => [0, Math.max(max * 1.05, 4)],
      yAxis: { size: 48, values: (_, ticks) => ticks.map((n) => Number.isInteger(n) ? compact.format(n) : "") },
    });
  }

  // The y axis lists the histogram's buckets.
  function latency(data) {
    const line = (label, stroke, dash) => ({ label, stroke, dash, width: 1.5, points: { show: true, size: 3, fill: stroke }, value: (_, i) => data.Buckets[i] ?? "" });
    return plot("latency", data.Times, {
      series: [line("p95", color("--link")), line("Median", color("--dim"), [4, 3])],
      values: [data.P95, data.P50].map((buckets) => buckets.map((i) => i < 0 ? null : i)),
      range: (_plot, _min, max) => [-0.4, Math.max(max, 3) + 0.4],
      yAxis: { size: 72, space: 18, incrs: [1, 2], values: (_, ticks) => ticks.map((i) => data.Buckets[i]) },
    });
  }

  let plots = [], drawn;
  const source = () => document.querySelector("[data-chart]")?.dataset.chart;

  function draw() {
    drawn = source();
    plots.forEach((p) => p.destroy());
    plots = drawn ? [throughput, latency].map((chart) => chart(JSON.parse(drawn))) : [];
  }

  draw();
  addEventListener("resize", draw);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw);
  document.addEventListener("refreshed", () => { if (source() !== drawn) draw(); });
})();
