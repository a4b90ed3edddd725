import { Module } from "@nestjs/common";
import { JobQueue } from "./job-queue.js";
import { MailWorker } from "./mail.worker.js";
import { Mailer } from "./mailer.js";
import { SignupsController } from "./signups.controller.js";

@Module({
  controllers: [SignupsController],
  providers: [{ provide: JobQueue, useFactory: () => new JobQueue() }, Mailer, MailWorker],
})
export class AppModule {}
