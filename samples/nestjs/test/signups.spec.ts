import type { INestApplication } from "@nestjs/common";
import { Test } from "@nestjs/testing";
import { runDueJobs, startNode, type TestNode } from "raftqueue/testing";
import request from "supertest";
import { AppModule } from "../src/app.module.js";
import { JobQueue } from "../src/job-queue.js";
import { MailWorker } from "../src/mail.worker.js";
import { Mailer } from "../src/mailer.js";

const sent: string[] = [];
let node: TestNode;
let app: INestApplication;

beforeAll(async () => {
  node = await startNode();
  const module = await Test.createTestingModule({ imports: [AppModule] })
    .overrideProvider(JobQueue)
    .useValue(new JobQueue({ servers: node.url }))
    .overrideProvider(Mailer)
    .useValue({ send: async (to: string, subject: string) => void sent.push(`${to}: ${subject}`) })
    .compile();
  app = await module.createNestApplication().init();
}, 120_000);

afterAll(async () => {
  await app.close();
  await node.stop();
}, 60_000);

test("a signup sends a welcome mail", async () => {
  await request(app.getHttpServer()).post("/signups").send({ email: "ada@example.org" }).expect(202);

  await runDueJobs(app.get(JobQueue), app.get(MailWorker).options());

  expect(sent).toEqual(["ada@example.org: Welcome"]);
}, 60_000);

test("a signup needs an address", () => request(app.getHttpServer()).post("/signups").send({ email: 7 }).expect(400));
