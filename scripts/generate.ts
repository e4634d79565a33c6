// `npm run generate` writes every generated file. The order matters, because later files are built from earlier ones.
await import('./write-version.ts');
await import('./write-lists.ts');
await import('./write-openapi.ts');
await import('./write-asyncapi.ts');
await import('./write-nats-config.ts');
await import('./write-dashboards.ts');
await import('./write-export-markers.ts');
await import('./write-reference.ts');
