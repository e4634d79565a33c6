// A stand-in for the kubelet that runs only static pods: `node kubelet.ts MANIFESTS STATE_FOLDER`.
import { type ChildProcess, spawn } from 'node:child_process';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  watch,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { DesiredPods, nextBackOffMs, parseStaticPod, SCAN_MS, type StaticPod } from './static-pods.ts';

type RunningPod = { pid: number; started: string; uid: string; graceMs: number; stopping: boolean };

const [manifestsDir = '', stateDir = ''] = process.argv.slice(2);
const TICK_MS = 250;
const stateFile = path.join(stateDir, 'running.json');

/** Containers outlive the kubelet, so take over those that an earlier one started. */
const running = new Map<string, RunningPod>(readState());
const desiredPods = new DesiredPods();
/** The latest crash of each pod, by UID. It outlasts the manifest, but not the kubelet. */
const crashes = new Map<string, { atMs: number; waitMs: number }>();
let scannedAtMs = Number.NEGATIVE_INFINITY;

/** Converts the time since `atMs` to the time that a real kubelet would have waited. */
function getScaledElapsedMs(atMs: number): number {
  return (performance.now() - atMs) * Number(readFileSync(path.join(stateDir, 'speed'), 'utf8'));
}

function readState(): [string, RunningPod][] {
  try {
    return JSON.parse(readFileSync(stateFile, 'utf8')) as [string, RunningPod][];
  } catch {
    return [];
  }
}

/** Any file whose name does not start with a dot is a manifest, whatever its extension. */
function readManifest(file: string): StaticPod | undefined {
  if (file.startsWith('.')) return undefined;
  try {
    return parseStaticPod(file, readFileSync(path.join(manifestsDir, file), 'utf8'));
  } catch (error) {
    console.error(`${file}: ${String(error)}`);
    return undefined;
  }
}

function handleManifestChange(file: string): void {
  if (!existsSync(path.join(manifestsDir, file))) desiredPods.recordRemoval(file);
  else {
    const pod = readManifest(file);
    if (pod !== undefined) desiredPods.recordWrite(pod);
  }
}

function scanIfDue(): void {
  if (getScaledElapsedMs(scannedAtMs) < SCAN_MS) return;
  scannedAtMs = performance.now();
  desiredPods.recordScan(readdirSync(manifestsDir).flatMap((file) => readManifest(file) ?? []));
}

function backOff(name: string, uid: string): void {
  const last = crashes.get(uid);
  const waitMs = nextBackOffMs(last && { waitMs: last.waitMs, agoMs: getScaledElapsedMs(last.atMs) });
  crashes.set(uid, { atMs: performance.now(), waitMs });
  console.error(`${name}: back-off ${waitMs / 1000}s`);
}

function isBackingOff(uid: string): boolean {
  const last = crashes.get(uid);
  return last !== undefined && getScaledElapsedMs(last.atMs) < last.waitMs;
}

/** Returns a process's start time, because its pid alone may have been reused. */
function readStartTime(pid: number): string | undefined {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
    return fields[0] === 'Z' ? undefined : fields[19];
  } catch {
    return undefined;
  }
}

function start(name: string, { file, pod, uid }: StaticPod): void {
  const [command = '', ...args] = pod.spec.containers[0]?.command ?? [];
  // Each start gets its own log, numbered by the pod's restart count.
  const logs = `/var/log/pods/kube-system_${name}_${uid}/${name}`;
  mkdirSync(logs, { recursive: true });
  const log = openSync(path.join(logs, `${readdirSync(logs).length}.log`), 'a');
  const child: ChildProcess = spawn(command, args, { detached: true, stdio: ['ignore', log, log] });
  closeSync(log);
  child.on('error', (error) => console.error(`${name}: ${error.message}`));
  child.on('exit', (code, signal) => console.error(`${name}: ended with ${code ?? signal}`));
  const pid = child.pid ?? -1;
  console.error(`${name}: started as ${pid} from ${file}`);
  const graceMs = (pod.spec.terminationGracePeriodSeconds ?? 30) * 1000;
  running.set(name, { pid, started: readStartTime(pid) ?? '', uid, graceMs, stopping: false });
}

function stop(name: string, runningPod: RunningPod): void {
  runningPod.stopping = true;
  console.error(`${name}: TERM to ${runningPod.pid}`);
  kill(runningPod, 'SIGTERM');
  setTimeout(() => kill(runningPod, 'SIGKILL'), runningPod.graceMs);
}

function kill(runningPod: RunningPod, signal: NodeJS.Signals): void {
  if (readStartTime(runningPod.pid) !== runningPod.started) return;
  try {
    process.kill(runningPod.pid, signal);
  } catch {
    // The process has just exited.
  }
}

function sync(): void {
  scanIfDue();
  for (const [name, runningPod] of running) {
    if (readStartTime(runningPod.pid) !== runningPod.started) {
      running.delete(name);
      if (!runningPod.stopping) backOff(name, runningPod.uid);
    } else if (!runningPod.stopping && desiredPods.byName.get(name)?.uid !== runningPod.uid)
      stop(name, runningPod);
  }
  for (const [name, pod] of desiredPods.byName) {
    // Do not replace a pod that is still terminating.
    if (!running.has(name) && !isBackingOff(pod.uid)) start(name, pod);
  }
  writeFileSync(stateFile, JSON.stringify([...running]));
}

// Resume stopping any pod that was terminating when the previous kubelet exited.
for (const [name, runningPod] of running) if (runningPod.stopping) stop(name, runningPod);
watch(manifestsDir, (_event, file) => {
  if (file !== null) handleManifestChange(file);
  sync();
});
setInterval(sync, TICK_MS);
sync();
