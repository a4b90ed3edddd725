// A NestJS application. `nest.cjs work FILE` writes a line into the file for each message that it handled; `nest.cjs send NAME COUNT` sends so many.
// Nest is made for TypeScript: what stands in @ there is a plain call here.
require("reflect-metadata");
const { appendFileSync } = require("node:fs");
const { setTimeout: pause } = require("node:timers/promises");
const { Injectable, Module } = require("@nestjs/common");
const { NestFactory } = require("@nestjs/core");
const { SQSClient } = require("@aws-sdk/client-sqs");
const { SqsMessageHandler, SqsModule, SqsService } = require("@ssut/nestjs-sqs");

const [what, name, count] = process.argv.slice(2);
const endpoint = `http://${process.env.NODE}`;
const sqs = new SQSClient({ endpoint, region: "none", credentials: { accessKeyId: "any", secretAccessKey: "any" } });
const queue = { name: "nest", queueUrl: `${endpoint}/000000000000/nest`, region: "none", sqs };
const failed = new Set();

class Handler {
  async handle(message) {
    if (message.Body === "fails once 0" && !failed.has(message.MessageId)) {
      failed.add(message.MessageId);
      throw new Error("as it should");
    }
    appendFileSync(name, `${message.Body}\n`);
  }
}
Injectable()(Handler);
SqsMessageHandler("nest")(Handler.prototype, "handle", Object.getOwnPropertyDescriptor(Handler.prototype, "handle"));

class App {}
Module({
  imports: [SqsModule.register(what === "work" ? { consumers: [{ ...queue, visibilityTimeout: 3, waitTimeSeconds: 5 }] } : { producers: [queue] })],
  providers: [Handler],
})(App);

(async () => {
  const app = await NestFactory.createApplicationContext(App, { logger: ["error", "warn"] });
  if (what === "work") {
    app.enableShutdownHooks();
    console.log("ready");
    return;
  }
  for (let i = 0; i < Number(count); i++) {
    await app.get(SqsService).send("nest", { id: `${i}`, body: `${name} ${i}`, delaySeconds: name === "delayed" ? 1 : 0 });
    await pause(50); // time enough for a node to die
  }
  await app.close();
})();
