import { BadRequestException, Body, Controller, HttpCode, Post } from "@nestjs/common";
import { JobQueue } from "./job-queue.js";

@Controller("signups")
export class SignupsController {
  constructor(private readonly queue: JobQueue) {}

  @Post()
  @HttpCode(202)
  async create(@Body("email") email: unknown) {
    if (typeof email !== "string" || !email.includes("@")) throw new BadRequestException("email must be an address.");
    const job = await this.queue.enqueue("mail", { type: "welcome", payload: { email } });
    return { jobId: job.id };
  }
}
