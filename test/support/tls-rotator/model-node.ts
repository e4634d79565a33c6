import {
  type NodeFacts,
  type NodeJournal,
  parseJournal,
} from '../../../services/tls-rotator/src/rules/node-facts.ts';
import type {
  ApiServerStateAndGates,
  NodeAction,
} from '../../../services/tls-rotator/src/rules/node-state-machine.ts';

export const NODE_FAULTS = [
  'the new CA crashes it',
  'the new CA keeps it unready',
  'every start crashes',
  'it is never ready',
  'the kubelet is down',
  'it ignores signals',
  'a backup defines its pod',
  'it rejects the new configuration',
  'it reports no hash',
] as const;
export type NodeFault = (typeof NODE_FAULTS)[number];

/** The kubelet's and the API server's times, in milliseconds. */
export type NodeTimings = { stopMs: number; noticeMs: number; crashMs: number; readyMs: number };
/** The slowest times that were measured on a loaded kubeadm node. */
export const KUBEADM_TIMINGS: NodeTimings = {
  stopMs: 30_000,
  noticeMs: 20_000,
  crashMs: 500,
  readyMs: 22_000,
};

type Process = { id: string; pod: string; loaded: string; startedAtMs: number; endsAtMs?: number };

/** A node on a simulated clock, whose kubelet backs off, keeps only the latest log, and prefers a backup. */
export class ModelNode {
  nowMs = 1_000_000;
  readonly faults = new Set<NodeFault>();
  ca = { hash: 'old', atMs: 0 };
  manifest = { isParked: false, atMs: 0, pod: 'pod' };
  process: Process | undefined = { id: 'first', pod: 'pod', loaded: 'old', startedAtMs: 500_000 };
  journal: { value: NodeJournal; atMs: number } | undefined;
  lastJournal: NodeJournal | undefined;
  canAnnotate = true;
  reloads = false;
  /** The total time for which the API server was not ready. */
  downMs = 0;
  #armedUntilMs = 0;
  #starts = 0;
  #log: { path: string; atMs: number } | undefined;
  #startAtMs = 0;
  readonly #backOffMs = new Map<string, number>();
  readonly #blockedUntilMs = new Map<string, number>();
  readonly #times: NodeTimings;

  constructor(times = KUBEADM_TIMINGS) {
    this.#times = times;
  }

  facts(): NodeFacts {
    const { ca, manifest, process, journal } = this;
    const unread = process?.pod === 'backup' ? 'it reads another file' : undefined;
    return {
      ca: { hash: ca.hash, ageMs: this.nowMs - ca.atMs },
      keyHash: undefined,
      manifest: { where: manifest.isParked ? 'parked' : 'in-place', ageMs: this.nowMs - manifest.atMs },
      rivals: this.faults.has('a backup defines its pod') ? ['/manifests/backup'] : [],
      logs: this.#log ? [{ path: this.#log.path, ageMs: this.nowMs - this.#log.atMs }] : [],
      processes: process ? [{ id: process.id, ageMs: this.nowMs - process.startedAtMs, unread }] : [],
      armed: this.nowMs < this.#armedUntilMs,
      journal: journal && parseJournal(JSON.stringify(journal.value)),
      journalAgeMs: journal && this.nowMs - journal.atMs,
      lastJournal: this.lastJournal,
    };
  }

  probe(): ApiServerStateAndGates {
    const ready = this.isReady();
    const loaded = ready && !this.faults.has('it reports no hash') ? this.process?.loaded : undefined;
    return { ready, loaded, gate: undefined };
  }

  isReady(): boolean {
    const { process, faults } = this;
    if (process === undefined || process.endsAtMs !== undefined || faults.has('it is never ready'))
      return false;
    if (process.loaded === 'new' && faults.has('the new CA keeps it unready')) return false;
    return this.nowMs - process.startedAtMs >= this.#times.readyMs;
  }

  apply(action: NodeAction): void {
    if (action.do === 'annotate') {
      if (this.canAnnotate) this.#setManifest({ pod: `annotated at ${this.nowMs}` });
      this.writeJournal({ ...action.journal, annotated: this.canAnnotate });
    } else if ('journal' in action) this.writeJournal(action.journal);
    if (action.do === 'write')
      this.ca = { hash: action.which === 'target' ? 'new' : 'old', atMs: this.nowMs };
    if (action.do === 'arm' || action.do === 'park') this.#armedUntilMs = this.nowMs + 200_000;
    if (action.do === 'park' || action.do === 'unpark') this.#setManifest({ isParked: action.do === 'park' });
    if (action.do === 'finish') {
      this.lastJournal = this.journal?.value;
      this.journal = undefined;
    }
    this.advance(action.do === 'wait' ? 2000 : 250);
  }

  writeJournal(value: NodeJournal): void {
    this.journal = { value, atMs: this.nowMs };
  }

  advance(ms: number): void {
    for (let remainingMs = ms; remainingMs > 0; remainingMs -= 250) {
      this.nowMs += 250;
      if (!this.isReady()) this.downMs += 250;
      if (this.manifest.isParked && this.nowMs >= this.#armedUntilMs) this.#setManifest({ isParked: false });
      if (this.nowMs >= (this.process?.endsAtMs ?? Number.POSITIVE_INFINITY)) this.process = undefined;
      if (!this.faults.has('the kubelet is down')) this.#runKubelet();
      if (this.reloads) this.#reload();
    }
  }

  #setManifest(change: Partial<ModelNode['manifest']>): void {
    this.manifest = { ...this.manifest, ...change, atMs: this.nowMs };
    this.#startAtMs = this.nowMs + this.#times.noticeMs;
  }

  #reload(): void {
    const isRejected = this.ca.hash === 'new' && this.faults.has('it rejects the new configuration');
    if (this.process && this.process.pod !== 'backup' && !isRejected && this.nowMs - this.ca.atMs > 20_000)
      this.process.loaded = this.ca.hash;
  }

  #runKubelet(): void {
    const manifestPod = this.manifest.isParked ? undefined : this.manifest.pod;
    const pod = this.faults.has('a backup defines its pod') ? 'backup' : manifestPod;
    if (this.process !== undefined) {
      if (this.process.pod !== pod && !this.faults.has('it ignores signals'))
        this.process.endsAtMs ??= this.nowMs + this.#times.stopMs;
    } else if (
      pod !== undefined &&
      this.nowMs >= Math.max(this.#startAtMs, this.#blockedUntilMs.get(pod) ?? 0)
    )
      this.#start(pod);
  }

  #start(pod: string): void {
    this.#starts += 1;
    const loaded = pod === 'backup' ? 'old' : this.ca.hash;
    this.process = { id: `start ${this.#starts}`, pod, loaded, startedAtMs: this.nowMs };
    this.#log = { path: `${this.#starts}.log`, atMs: this.nowMs };
    const isFatal = loaded === 'new' && this.faults.has('the new CA crashes it');
    if (!isFatal && !this.faults.has('every start crashes')) return;
    this.process.endsAtMs = this.nowMs + this.#times.crashMs;
    // The first restart is almost immediate.
    const waitMs = this.#backOffMs.get(pod) ?? 2000;
    this.#blockedUntilMs.set(pod, this.process.endsAtMs + waitMs);
    this.#backOffMs.set(pod, Math.min(Math.max(2 * waitMs, 10_000), 300_000));
  }
}
