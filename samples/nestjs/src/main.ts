// A NestJS application that signs users up, and sends their mail in the background. With a cluster running (`raftqueue dev`):
//
//   (cd ../../clients/typescript && npm ci && npm run build) && npm install
//   npm start
//   curl localhost:3000/signups --json '{ "email": "ada@example.org" }'
//
// `npm test` starts its own node, and needs `raftqueue` on the PATH.
import { NestFactory } from "@nestjs/core";
import { AppModule } from "./app.module.js";
import { JobQueue } from "./job-queue.js";
import { MailWorker } from "./mail.worker.js";

const app = await NestFactory.create(AppModule);
await app.listen(process.env.PORT ?? 3000);
await app.get(JobQueue).work(app.get(MailWorker).options()); // Resolves after SIGTERM, when no job is running.
await app.close();
