// Tests the worker under NestJS's shutdown hooks, and runs samples/nestjs.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { resolve } from "node:path";
import { test } from "node:test";
import { examplesOf, succeeds, tsc } from "./guides.mjs";
import { client, startNode, uniqueName, until } from "./support.mjs";

const filter = (path) => !/nestjs\/(node_modules|out)$/.test(path);
cpSync(`${process.env.REPOSITORY}/samples/nestjs`, "nestjs", { recursive: true, filter });
mkdirSync("nestjs/node_modules");
symlinkSync(resolve("../node_modules/jest"), "nestjs/node_modules/jest");

/** The hook outlasts the time in which the worker ignores a second signal. The job ends after `signals` signals. */
const application = (queue, signal, signals) => `
  import { setTimeout } from "node:timers/promises";
  import { Module } from "@nestjs/common";
  import { NestFactory } from "@nestjs/core";
  import { RaftQueue } from "raftqueue";
  class App { onApplicationShutdown = () => setTimeout(700); }
  Module({})(App);
  (await NestFactory.createApplicationContext(App, { logger: false })).enableShutdownHooks();
  const run = (job) => new Promise((resolve) => {
    let received = 0;
    process.on("${signal}", () => { console.log(job.signal.aborted); if (++received === ${signals}) resolve(); });
    console.log("started");
  });
  await new RaftQueue().work({ queues: ["${queue}"], handlers: { run } });`;

async function signalApplication(t, signal, signals) {
  const queue = uniqueName();
  await client.enqueue(queue, {});
  const run = startNode(t, ["--input-type=module", "-e", application(queue, signal, signals)]);
  await until(() => run.output.includes("started"));
  run.child.kill(signal);
  return run;
}

for (const signal of ["SIGTERM", "SIGINT"]) {
  test(`one ${signal}, which NestJS repeats, does not end the grace period`, async (t) => {
    const run = await signalApplication(t, signal, 2);
    assert.deepEqual([await run.exited, run.output], [0, "started\nfalse\nfalse\n"]);
  });
}

test("another signal still ends the grace period", async (t) => {
  const run = await signalApplication(t, "SIGINT", 3);
  await until(() => run.output.split("\n").length > 3);
  run.child.kill("SIGINT");
  assert.deepEqual([await run.exited, run.output], [0, "started\nfalse\nfalse\ntrue\n"]);
});

test("the sample is tested with the versions that it names", () => {
  const { dependencies, devDependencies } = JSON.parse(readFileSync("nestjs/package.json"));
  const { raftqueue, ...named } = { ...dependencies, ...devDependencies };
  assert.partialDeepStrictEqual(JSON.parse(readFileSync("package.json")).dependencies, named);
});

test("the guide quotes the sample", () => {
  const files = ["src", "test"].flatMap((folder) => readdirSync(`nestjs/${folder}`).map((file) => `nestjs/${folder}/${file}`));
  const source = files.map((file) => readFileSync(file, "utf8")).join("");
  const examples = examplesOf("typescript/nestjs.md");
  assert.ok(examples.length > 0);
  for (const code of examples) assert.ok(source.includes(code), code);
});

test("the sample passes its tests", () => {
  execFileSync("npm", ["test", "--", "--no-cache", "--runInBand"], { cwd: "nestjs", stdio: "pipe" });
});

/** Runs the sample's main.js with a slow mailer, and a slow provider whose hooks NestJS runs inside those of the worker. */
const withDatabase = `
  import { setTimeout } from "node:timers/promises";
  import { AppModule } from "./nestjs/out/src/app.module.js";
  import { MailWorker } from "./nestjs/out/src/mail.worker.js";
  import { Mailer } from "./nestjs/out/src/mailer.js";
  let isOpen = false;
  class Database {
    async onApplicationBootstrap() { await setTimeout(1000); isOpen = true; }
    onModuleDestroy() { isOpen = false; }
  }
  Reflect.defineMetadata("design:paramtypes", [MailWorker], Database);
  Reflect.defineMetadata("providers", [...Reflect.getMetadata("providers", AppModule), Database], AppModule);
  Mailer.prototype.send = async () => {
    console.log("started", isOpen);
    await new Promise((resolve) => process.once("SIGTERM", resolve));
    await setTimeout(300);
    console.log("ended", isOpen);
  };
  await import("./nestjs/out/src/main.js");`;

test("the sample compiles", (t) => succeeds(t, [tsc, "--project", "nestjs"]));

test("the sample's jobs run only between the other providers' hooks", async (t) => {
  await client.enqueue("mail", { type: "tips", payload: { email: "ada@example.org" } });
  const run = startNode(t, ["--input-type=module", "-e", withDatabase], { PORT: "0" });
  await until(() => /^started/m.test(run.output));
  run.child.kill("SIGTERM");
  await run.exited;
  assert.deepEqual(run.output.match(/^(started|ended).*/gm), ["started true", "ended true"]);
});

test("the sample runs a job, and exits on SIGTERM", async (t) => {
  const run = startNode(t, ["nestjs/out/src/main.js"], { PORT: "0" });
  await client.enqueue("mail", { type: "welcome", payload: { email: "ada@example.org" } });
  await until(() => run.output.includes("To ada@example.org: Welcome"));
  run.child.kill("SIGTERM");
  assert.equal(await run.exited, 0);
});
