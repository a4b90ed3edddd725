#!/usr/bin/env bash
# prom-client reports a median of 60 ms if three workers of a Node.js cluster record 10, 20 and 30 ms in a summary. This affects
# latency alerts, because the value grows with the number of workers. Quantiles are summed like any other value. With the
# "average" aggregator, the median is 20, but the count is 1 instead of 3.
# Do: use a histogram, which aggregates correctly.
# Seen with prom-client 15.1.3 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund prom-client@15.1.3
cat >cluster.cjs <<'PROGRAM'
const cluster = require('node:cluster');
const { AggregatorRegistry, Histogram, Summary } = require('prom-client');

if (cluster.isPrimary) {
  const registry = new AggregatorRegistry();
  let ready = 0;
  cluster.on('message', async (_, message) => {
    if (message !== 'ready' || ++ready < 3) return;
    console.log((await registry.clusterMetrics()).split('\n').filter(line => line && !line.startsWith('#')).join('\n'));
    cluster.disconnect();
  });
  for (const time of [10, 20, 30]) cluster.fork({ time });
} else {
  new AggregatorRegistry(); // answers the primary
  const help = 'Time in ms';
  const percentiles = [0.5];
  const metrics = [
    new Summary({ name: 'summed', help, percentiles }),
    new Summary({ name: 'averaged', help, percentiles, aggregator: 'average' }),
    new Histogram({ name: 'histogram', help, buckets: [10, 20] }),
  ];
  for (const metric of metrics) metric.observe(Number(process.env.time));
  process.send('ready');
}
PROGRAM
node cluster.cjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
summed{quantile="0.5"} 60
summed_sum 60
summed_count 3
averaged{quantile="0.5"} 20
averaged_sum 20
averaged_count 1
histogram_bucket{le="10"} 1
histogram_bucket{le="20"} 2
histogram_bucket{le="+Inf"} 3
histogram_sum 60
histogram_count 3
EXPECTED
