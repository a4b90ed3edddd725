// Writes BullMQ jobs to $REDIS_URL. "some" writes jobs of each kind, "many N" writes N numbered jobs, and "work" runs a worker.
const { FlowProducer, Queue, Worker } = require('bullmq')

const [mode, count] = process.argv.slice(2)
const url = new URL(process.env.REDIS_URL)
const connection = { host: url.hostname, port: Number(url.port), db: Number(url.pathname.slice(1)) }

async function some() {
  const jobs = new Queue('bullmq', { connection })
  for (const name of ['first', 'second', 'third']) await jobs.add(name, {})
  await jobs.add('later', {}, { delay: 3600000 })
  const broken = new Queue('bullmq-broken', { connection })
  await broken.add('again', {}, { attempts: 3, backoff: 3600000 })
  await broken.add('dead', {})
  const flows = new FlowProducer({ connection })
  await flows.add({ name: 'parent', queueName: 'bullmq', children: [{ name: 'child', queueName: 'bullmq' }] })
  await Promise.all([jobs, broken, flows].map(one => one.close()))
}

async function many() {
  const jobs = new Queue('bullmq-many', { connection })
  for (let i = 0; i < Number(count); i++) await jobs.add('many', i)
  await jobs.close()
}

if (mode === 'some') some()
else if (mode === 'many') many()
else new Worker('bullmq-broken', async () => { throw new Error('no such host') }, { connection })
