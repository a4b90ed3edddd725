import { Injectable, Logger } from "@nestjs/common";
import type { RunningJob, WorkerOptions } from "raftqueue";
import { JobQueue, type Jobs } from "./job-queue.js";
import { Mailer } from "./mailer.js";

@Injectable()
export class MailWorker {
  private readonly logger = new Logger(MailWorker.name);

  constructor(
    private readonly queue: JobQueue,
    private readonly mailer: Mailer,
  ) {}

  options(): WorkerOptions<Jobs> {
    return {
      queues: ["mail"],
      handlers: { welcome: (job) => this.welcome(job), tips: (job) => this.mailer.send(job.payload.email, "Three tips") },
      logger: { warn: (message) => this.logger.warn(message), error: (message) => this.logger.error(message) },
    };
  }

  async welcome({ payload, followUp }: RunningJob<Jobs["welcome"], Jobs>) {
    await this.mailer.send(payload.email, "Welcome");
    followUp("mail", { type: "tips", payload, delayMs: 86_400_000 });
  }
}
