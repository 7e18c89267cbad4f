// The data of a run: the state of every member, the last frames, and the points of the charts.
//
// Each frame is stored with the values that it replaced, so that the page can show earlier moments
// without the daemon. When there are too many frames or changes, the oldest frames are dropped.
// When there are too many points, every second one is dropped.
//
// Frames must arrive in order. A new frame always shows the end of the run.

import { kMemberStates, type Ended, type Frame, type Note, type Points, type Started } from "./protocol";

export const kFramesKept = 3_000;
export const kChangesKept = 600_000;
export const kPointsKept = 2_000;
export const kNotesKept = 2_000;
/** The largest run has this many members. Changes of others are ignored. */
export const kMembersMax = 20_000;

interface KeptFrame {
  frame: Frame;
  /** [member, state before the frame]. */
  statesBefore: [number, number][];
  valuesBefore: [number, number][];
  membersBefore: number;
  membersAfter: number;
}

export interface PointSample {
  at_ms: number;
  round: number;
  points: Points;
}

function changesOf(kept: KeptFrame): number {
  return kept.statesBefore.length + kept.valuesBefore.length + kept.frame.sent.length;
}

export class RunStore {
  started: Started | null = null;
  ended: Ended | null = null;
  samples: PointSample[] = [];
  notes: Note[] = [];
  /** Notes that were dropped here or in the daemon. */
  notesLeftOut = 0;
  /** The range of the members' numbers at the beginning; null if they have none. */
  valueRange: { least: number; most: number } | null = null;
  /** The member that sent the rumor to each member first; -1 if none. For the force layout. */
  parents = new Int32Array(kMembersMax).fill(-1);
  memberCount = 0;

  private states_ = new Uint8Array(kMembersMax);
  private values_ = new Float64Array(kMembersMax);
  private frames_: KeptFrame[] = [];
  private changesKept_ = 0;
  /** The index of the shown frame; -1: the state before the first stored frame. */
  private cursor_ = -1;
  private sampleEvery_ = 1;
  private samplesSeen_ = 0;
  /** The notes of the millisecond to which the run went back. The daemon may send them again. */
  private notesOfRewind_ = new Set<string>();

  clear(): void {
    Object.assign(this, new RunStore());
  }

  /** With the same `started` as before, the same run continues from another moment. */
  begin(started: Started): void {
    const valueRange = started === this.started ? this.valueRange : null;
    const memberCount = Math.min(started.members, kMembersMax);
    Object.assign(this, new RunStore(), { started, valueRange, memberCount });
  }

  /** The state of each member in the shown frame; valid until the next change. */
  get states(): Uint8Array {
    return this.states_.subarray(0, this.memberCount);
  }

  get values(): Float64Array {
    return this.values_.subarray(0, this.memberCount);
  }

  get frameCount(): number {
    return this.frames_.length;
  }

  get cursor(): number {
    return this.cursor_;
  }

  get isAtEnd(): boolean {
    return this.cursor_ === this.frames_.length - 1;
  }

  /** The moment of the last frame. */
  get latestMs(): number {
    return this.frames_.at(-1)?.frame.at_ms ?? 0;
  }

  /** The shown frame; null before the first. */
  get shown(): Frame | null {
    return this.frames_[this.cursor_]?.frame ?? null;
  }

  frameAt(index: number): Frame | null {
    return this.frames_[index]?.frame ?? null;
  }

  apply(frame: Frame): void {
    this.moveTo(this.frames_.length - 1);
    const membersBefore = this.memberCount;
    const changed = frame.changed.filter(([member, state]) => this.admit(member) && state >= 0 && state < kMemberStates);
    const values = frame.values.filter(([member]) => this.admit(member));
    const kept: KeptFrame = {
      frame: { ...frame, changed, values },
      statesBefore: changed.map(([member]) => [member, this.states_[member] ?? 0]),
      valuesBefore: values.map(([member]) => [member, this.values_[member] ?? 0]),
      membersBefore, membersAfter: this.memberCount,
    };
    this.frames_.push(kept);
    this.changesKept_ += changesOf(kept);
    this.redo();
    this.valueRange ??= this.rangeOf(frame);
    this.keepSample(frame);
    this.keepNotes(frame);
    this.dropOldest();
  }

  /** Shows the frame of this index; -1 is the state before all frames. */
  moveTo(index: number): void {
    const target = Math.max(-1, Math.min(index, this.frames_.length - 1));
    while (this.cursor_ > target) this.undo();
    while (this.cursor_ < target) this.redo();
  }

  /** Makes the shown frame the last one, so that the run can continue from it. */
  dropAfterShown(): void {
    const dropped = this.frames_.splice(this.cursor_ + 1);
    const notes = new Set(dropped.flatMap((kept) => kept.frame.notes));
    for (const kept of dropped) {
      this.changesKept_ -= changesOf(kept);
      this.notesLeftOut -= kept.frame.notes_left_out;
    }
    for (const { kind, member = -1, from } of notes) {
      if (kind === "learned" && this.parents[member] === from) this.parents[member] = -1;
    }
    this.ended = null;
    this.samples = this.samples.filter((sample) => sample.at_ms <= this.latestMs);
    this.notes = this.notes.filter((note) => !notes.has(note));
    const latest = this.notes.filter((note) => note.at_ms === this.latestMs);
    this.notesOfRewind_ = new Set(latest.map((note) => JSON.stringify(note)));
  }

  /** The last frame that is not later than this moment; -1 if none. */
  indexAt(atMs: number): number {
    let low = 0;
    let high = this.frames_.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.frames_[middle]?.frame.at_ms ?? 0) <= atMs) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** The number of members in each state in the shown frame. */
  countStates(): number[] {
    const counts = new Array<number>(kMemberStates).fill(0);
    for (const state of this.states) counts[state] = (counts[state] ?? 0) + 1;
    return counts;
  }

  private undo(): void {
    const kept = this.frames_[this.cursor_];
    for (const [member, state] of kept?.statesBefore ?? []) this.states_[member] = state;
    for (const [member, value] of kept?.valuesBefore ?? []) this.values_[member] = value;
    this.memberCount = kept?.membersBefore ?? this.memberCount;
    this.cursor_ -= 1;
  }

  private redo(): void {
    this.cursor_ += 1;
    const kept = this.frames_[this.cursor_];
    for (const [member, state] of kept?.frame.changed ?? []) this.states_[member] = state;
    for (const [member, value] of kept?.frame.values ?? []) this.values_[member] = value;
    this.memberCount = kept?.membersAfter ?? this.memberCount;
  }

  private rangeOf({ values }: Frame): { least: number; most: number } | null {
    if (values.length === 0) return null;
    const numbers = values.map(([, value]) => value);
    // The first frame does not contain members whose number is 0.
    if (values.length < this.memberCount) numbers.push(0);
    return { least: Math.min(...numbers), most: Math.max(...numbers) };
  }

  private admit(member: number): boolean {
    if (!Number.isInteger(member) || member < 0 || member >= kMembersMax) return false;
    this.memberCount = Math.max(this.memberCount, member + 1);
    return true;
  }

  private keepSample(frame: Frame): void {
    const { at_ms, round, points } = frame;
    const sample = { at_ms, round, points };
    this.samplesSeen_ += 1;
    // A sample between two stored ones replaces the last one, so that the chart ends at the current
    // moment.
    if (this.samples.length > 1 && this.samplesSeen_ % this.sampleEvery_ !== 0) {
      this.samples[this.samples.length - 1] = sample;
      return;
    }
    this.samples.push(sample);
    if (this.samples.length <= kPointsKept) return;
    this.samples = this.samples.filter((_, index) => index % 2 === 0);
    this.sampleEvery_ *= 2;
  }

  private keepNotes(frame: Frame): void {
    this.notesLeftOut += frame.notes_left_out;
    for (const note of frame.notes) {
      if (this.notesOfRewind_.size > 0 && this.notesOfRewind_.delete(JSON.stringify(note))) continue;
      this.notes.push(note);
      this.rememberParent(note);
    }
    const surplus = this.notes.length - kNotesKept;
    if (surplus <= 0) return;
    this.notes.splice(0, surplus);
    this.notesLeftOut += surplus;
  }

  private rememberParent({ kind, member = -1, from = -1 }: Note): void {
    if (kind === "learned" && this.admit(member) && this.admit(from) && this.parents[member] === -1) {
      this.parents[member] = from;
    }
  }

  private dropOldest(): void {
    let surplus = 0;
    while (
      this.frames_.length - surplus > kFramesKept ||
      (this.changesKept_ > kChangesKept && this.frames_.length - surplus > 1)
    ) {
      const oldest = this.frames_[surplus];
      if (oldest === undefined) break;
      this.changesKept_ -= changesOf(oldest);
      surplus += 1;
    }
    if (surplus === 0) return;
    this.frames_.splice(0, surplus);
    this.cursor_ -= surplus;
  }
}
