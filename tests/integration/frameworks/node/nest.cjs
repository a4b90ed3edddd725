// A NestJS application. `nest.cjs work FILE` appends a line to FILE for each handled message, and `nest.cjs send NAME COUNT` sends
// COUNT messages. NestJS is designed for TypeScript, so its decorators are applied here as plain function calls.
require("reflect-metadata");
const { appendFileSync } = require("node:fs");
const { setTimeout: pause } = require("node:timers/promises");
const { Injectable, Module } = require("@nestjs/common");
const { NestFactory } = require("@nestjs/core");
const { SQSClient } = require("@aws-sdk/client-sqs");
const { SqsMessageHandler, SqsModule, SqsService } = require("@ssut/nestjs-sqs");

const [mode, name, count] = process.argv.slice(2);
const endpoint = `http://${process.env.NODE}`;
const sqs = new SQSClient({ endpoint, region: "none", credentials: { accessKeyId: "any", secretAccessKey: "any" } });
const queue = { name: "nest", queueUrl: `${endpoint}/000000000000/nest`, region: "none", sqs };
const failed = new Set();

class Handler {
  async handle(message) {
    if (message.Body === "fails once 0" && !failed.has(message.MessageId)) {
      failed.add(message.MessageId);
      throw new Error("expected failure");
    }
    appendFileSync(name, `${message.Body}\n`);
  }
}
Injectable()(Handler);
SqsMessageHandler("nest")(Handler.prototype, "handle", Object.getOwnPropertyDescriptor(Handler.prototype, "handle"));

class App {}
Module({
  imports: [
    SqsModule.register(
      mode === "work" ? { consumers: [{ ...queue, visibilityTimeout: 3, waitTimeSeconds: 5 }] } : { producers: [queue] },
    ),
  ],
  providers: [Handler],
})(App);

(async () => {
  const app = await NestFactory.createApplicationContext(App, { logger: ["error", "warn"] });
  if (mode === "work") {
    app.enableShutdownHooks();
    console.log("ready");
    return;
  }
  for (let i = 0; i < Number(count); i++) {
    await app.get(SqsService).send("nest", { id: `${i}`, body: `${name} ${i}`, delaySeconds: name === "delayed" ? 1 : 0 });
    await pause(50); // leaves time to kill a node during the loop
  }
  await app.close();
})();
