// A NestJS application that signs users up, and sends their mail in the background. With a cluster running (`raftqueue dev`):
//
//   (cd ../../clients/typescript && npm ci && npm run build) && npm install
//   npm start
//   curl localhost:3000/signups --json '{ "email": "ada@example.org" }'
//
// `npm test` starts its own node, and needs `raftqueue` on the PATH.
import { NestFactory } from "@nestjs/core";
import { AppModule } from "./app.module.js";

const app = await NestFactory.create(AppModule);
app.enableShutdownHooks();
await app.listen(process.env.PORT ?? 3000);
