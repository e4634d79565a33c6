import { render } from 'preact';
import { followChanges } from './api/live.ts';
import { App } from './frame/app.tsx';
import { signInAtStart, signInByLink } from './frame/sign-in.tsx';

await signInAtStart();
addEventListener('hashchange', signInByLink);
followChanges();
render(<App />, document.getElementById('app') as HTMLElement);
