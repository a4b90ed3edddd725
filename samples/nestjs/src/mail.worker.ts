import { Injectable, Logger, type OnApplicationBootstrap, type OnModuleDestroy } from "@nestjs/common";
import type { RunningJob } from "raftqueue";
import { JobQueue, type Jobs } from "./job-queue.js";
import { Mailer } from "./mailer.js";

@Injectable()
export class MailWorker implements OnApplicationBootstrap, OnModuleDestroy {
  private readonly logger = new Logger(MailWorker.name);
  private readonly stop = new AbortController();
  private running?: Promise<void>;

  constructor(
    private readonly queue: JobQueue,
    private readonly mailer: Mailer,
  ) {}

  onApplicationBootstrap() {
    this.running = this.queue.work({
      queues: ["mail"],
      handlers: { welcome: (job) => this.welcome(job), tips: (job) => this.mailer.send(job.payload.email, "Three tips") },
      signal: this.stop.signal,
      handleSignals: false,
      logger: { warn: (message) => this.logger.warn(message), error: (message) => this.logger.error(message) },
    });
  }

  async onModuleDestroy() {
    this.stop.abort();
    await this.running;
  }

  async welcome({ payload, followUp }: RunningJob<Jobs["welcome"], Jobs>) {
    await this.mailer.send(payload.email, "Welcome");
    followUp("mail", { type: "tips", payload, delayMs: 86_400_000 });
  }
}
