// A Faktory worker and client. Takes the same arguments as nest.cjs.
const { appendFileSync } = require("node:fs");
const { setTimeout: pause } = require("node:timers/promises");
const faktory = require("faktory-worker");

const [mode, name, count] = process.argv.slice(2);
const server = { host: "127.0.0.1", port: process.env.FAKTORY_PORT };

(async () => {
  if (mode === "work") {
    faktory.register("note", async (text) => appendFileSync(name, `${text}\n`));
    await faktory.work({ ...server, concurrency: 2 });
    console.log("ready");
    return;
  }
  const client = await faktory.connect(server);
  for (let i = 0; i < Number(count); i++) {
    const job = client.job("note", `${name} ${i}`);
    if (name === "delayed") job.at = new Date(Date.now() + 1000);
    await job.push();
    await pause(50); // leaves time to kill a node during the loop
  }
  await client.close();
})();
