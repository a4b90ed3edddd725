import { after } from "../../async.js";
import { PermanentError } from "../../errors.js";
import type { LeaseResult } from "../leases.js";
import { outcomeAction } from "../outcome-action.js";
import { patchBetween, type Snapshot } from "./patch.js";
import { ResumeState } from "./state.js";

/** How long a cursor's new value waits for the next one before it is sent. */
const SAVE_DELAY_MS = 1_000;

/** Where a run stores its state: the keeper of its lease, or a test job. */
export interface StateKeeper {
  readonly isLost: boolean;
  readonly logs?: { add(message: string, level: string): void };
  /** Replaces `SAVE_DELAY_MS`. */
  readonly saveDelayMs?: number;
  /** Whether `store` accepts a `resumePatch` in place of the `resumeState`. A test job's does not. */
  readonly acceptsPatches?: boolean;
  /** Whether the first write and the outcome can be patches too. */
  readonly patchesAcrossLeases?: boolean;
  store(fields: Record<string, unknown>): Promise<LeaseResult | undefined>;
}

/** Sends the changes of a resume state, one request at a time. Their sequence lets the cluster ignore a delayed request. */
export class StateWriter {
  readonly state: ResumeState;
  /** Called if the cluster rejects the state. */
  onError: ((error: unknown) => void) | undefined;
  readonly #keeper: StateKeeper;
  #sequence = 0;
  #savedSequence = 0;
  /** The version that the cluster has confirmed for `#savedSequence`. */
  #saved: Snapshot | undefined;
  #branchSequence = 0;
  #saving = Promise.resolve();
  #cancelTimer: (() => void) | undefined;

  constructor(state: ResumeState, keeper: StateKeeper) {
    this.state = state;
    this.#keeper = keeper;
    if (keeper.patchesAcrossLeases) this.#saved = state.snapshot();
  }

  /** The fields that add the unconfirmed changes, if there are any, to an extension, a nack or a release. */
  get unsaved(): { resumeState: object; resumeSequence: number; progressed: boolean } | undefined {
    if (this.#savedSequence === this.#sequence) return undefined;
    return { resumeState: this.state.toJSON(), resumeSequence: this.#sequence, progressed: this.state.hasProgressed };
  }

  /** Replaces the whole state in the fields of a nack or a release with its changes, if the cluster accepts that. */
  asPatch({ resumeState, ...fields }: Record<string, unknown>): Record<string, unknown> | undefined {
    if (!resumeState || !this.#saved || !this.#keeper.patchesAcrossLeases) return undefined;
    const state = resumeState instanceof ResumeState ? resumeState : this.state;
    return { ...fields, ...this.#patchFields(this.#saved, state.snapshot()) };
  }

  /** A sequence above that of every write so far. */
  get nextSequence(): number {
    return this.#sequence + 1;
  }

  /** Whether a step must wait for `save`, because a later run could otherwise take a branch without that step. */
  get hasUnsavedBranch(): boolean {
    return this.#savedSequence < this.#branchSequence;
  }

  change(action: (state: ResumeState) => void): void {
    if (this.state.change(action)) this.#sequence++;
  }

  /** Makes a change that determines which branch the handler takes. */
  recordBranch(action: () => void): void {
    if (this.state.change(action)) this.#branchSequence = ++this.#sequence;
  }

  /** Resolves when the changes so far are stored or rejected, or the lease has ended. Concurrent calls share a request. */
  save(): Promise<void> {
    const sequence = this.#sequence;
    return (this.#saving = this.#saving.then(() => this.#write(sequence)).catch(this.onError));
  }

  saveSoon(): void {
    this.#cancelTimer ??= after(this.#keeper.saveDelayMs ?? SAVE_DELAY_MS, () => {
      this.#cancelTimer = undefined;
      void this.save();
    });
  }

  stop(): void {
    this.#cancelTimer?.();
  }

  /** A caller whose changes an earlier request has carried must not wait for the later ones. */
  async #write(sequence: number): Promise<void> {
    if (this.#savedSequence >= sequence) return;
    if (this.#saved && this.#keeper.acceptsPatches && !(await this.#patch(this.#saved))) return;
    const [unsaved, snapshot] = [this.unsaved!, this.state.snapshot()];
    const result = await this.#keeper.store(unsaved);
    if (!result) return;
    this.#saved = result.status === "ok" ? snapshot : undefined;
    // A rejected state is not sent again, because it would make the cluster reject the job's outcome too.
    this.#savedSequence = unsaved.resumeSequence;
    if (result.status !== "invalid") return;
    const message = `The cluster rejected the job's resume state: ${result.detail ?? result.code}`;
    throw outcomeAction(result) === "failJob" ? new PermanentError(message) : new Error(message);
  }

  /** A patch without a base extends the leased state. */
  #patchFields(saved: Snapshot, snapshot: Snapshot): object {
    return { resumePatch: patchBetween(saved, snapshot), resumeBase: this.#savedSequence || undefined };
  }

  /** Sends only the changes. Returns whether the whole state must follow, because the cluster has not applied them. */
  async #patch(saved: Snapshot): Promise<boolean> {
    const [snapshot, resumeSequence] = [this.state.snapshot(), this.#sequence];
    const progressed = this.state.hasProgressed;
    const result = await this.#keeper.store({ ...this.#patchFields(saved, snapshot), resumeSequence, progressed });
    if (!result) return false;
    if ((result.resumeSequence ?? 0) < resumeSequence) return true;
    [this.#saved, this.#savedSequence] = [snapshot, resumeSequence];
    return false;
  }
}
