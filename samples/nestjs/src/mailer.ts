import { Injectable, Logger } from "@nestjs/common";

/** Logs each message. A real application calls its mail service here. */
@Injectable()
export class Mailer {
  private readonly logger = new Logger(Mailer.name);

  async send(to: string, subject: string): Promise<void> {
    this.logger.log(`To ${to}: ${subject}`);
  }
}
