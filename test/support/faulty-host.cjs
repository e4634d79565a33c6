// Preloaded into a service, to give it a clock and network paths of its own.
const { readFileSync, watchFile } = require('node:fs');
const { Socket } = require('node:net');

const { FAULTY_CLOCK_FILE: file = '', FAULTY_DETOURS: detours = '{}' } = process.env;

let aheadMs = Number(readFileSync(file, 'utf8'));
watchFile(file, { interval: 250, persistent: false }, () => {
  aheadMs = Number(readFileSync(file, 'utf8'));
});
const { now } = Date;
Date.now = () => now() + aheadMs;
globalThis.Date = new Proxy(Date, {
  construct: (real, given, target) => Reflect.construct(real, given.length > 0 ? given : [Date.now()], target),
});

// Clients learn the real addresses of a cluster's members, so a setting cannot send them through a link.
const ports = JSON.parse(detours);
const { connect } = Socket.prototype;
Socket.prototype.connect = function (...given) {
  const normalized = Array.isArray(given[0]) ? given[0] : given;
  const [to] = normalized;
  normalized[0] = typeof to === 'object' ? { ...to, port: ports[to.port] ?? to.port } : (ports[to] ?? to);
  return Reflect.apply(connect, this, given);
};
