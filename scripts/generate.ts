// `npm run generate`: writes every file that is made from the code, each after those that it is made from.
await import('./write-lists.ts');
await import('./write-openapi.ts');
await import('./write-asyncapi.ts');
await import('./write-nats-config.ts');
await import('./write-dashboards.ts');
await import('./write-salt-pillar.ts');
await import('./write-reference.ts');
