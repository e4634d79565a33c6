// The kubelet's rules for choosing and restarting static pods, as observed in Kubernetes 1.34.
import { createHash } from 'node:crypto';

/** The parts of a pod manifest that the stand-in uses. */
export type Pod = {
  metadata: { name: string };
  spec: { terminationGracePeriodSeconds?: number; containers: readonly { command: readonly string[] }[] };
};
export type StaticPod = { file: string; uid: string; pod: Pod };

/** The real kubelet's timers. */
export const SCAN_MS = 20_000;
const FIRST_BACK_OFF_MS = 10_000;
const MAX_BACK_OFF_MS = 300_000;

/** A pod's identity depends on its file's name and parsed contents, so a copy is another pod but reformatting is not. */
export function parseStaticPod(file: string, text: string): StaticPod {
  const pod = JSON.parse(text) as Pod;
  if (typeof pod.metadata.name !== 'string') throw new Error('the pod has no name');
  const identity = JSON.stringify([file, pod]);
  return { file, pod, uid: createHash('sha256').update(identity).digest('hex') };
}

/** Tracks which file defines each pod, when several use the same name. */
export class DesiredPods {
  readonly byName = new Map<string, StaticPod>();
  readonly #nameByFile = new Map<string, string>();

  /** In a scan, the last file in alphabetical order wins, which is `x.yaml.bak` rather than `x.yaml`. */
  recordScan(pods: readonly StaticPod[]): void {
    this.byName.clear();
    for (const pod of pods.toSorted((a, b) => (a.file < b.file ? -1 : 1))) this.recordWrite(pod);
  }

  /** A file that was just written wins until the next scan. */
  recordWrite(staticPod: StaticPod): void {
    this.byName.set(staticPod.pod.metadata.name, staticPod);
    this.#nameByFile.set(staticPod.file, staticPod.pod.metadata.name);
  }

  /** Removing a file removes its pod until the next scan, even if another file defines it too. */
  recordRemoval(file: string): void {
    const name = this.#nameByFile.get(file);
    if (name !== undefined) this.byName.delete(name);
    this.#nameByFile.delete(file);
  }
}

/**
 * Returns the wait after a crash. Only a long time without a crash resets it, and a successful start does not.
 * @param last the wait after the same pod's previous crash, and the time since then
 */
export function nextBackOffMs(last: { waitMs: number; agoMs: number } | undefined): number {
  if (last === undefined || last.agoMs > 2 * MAX_BACK_OFF_MS) return FIRST_BACK_OFF_MS;
  return Math.min(2 * last.waitMs, MAX_BACK_OFF_MS);
}
