import { RaftQueue } from "raftqueue";

export interface Jobs {
  welcome: { email: string };
  tips: { email: string };
}

/** A class is both an injection token and a type, so providers get the job types without `@Inject`. */
export class JobQueue extends RaftQueue<Jobs> {}
