// Build settings of the page. `npx vite apps/dashboard` serves it during development, with the data of the gateway of `./skein up`.
import react from '@vitejs/plugin-react';
import { defineConfig } from 'vite';

const root = new URL('../..', import.meta.url).pathname;

export default defineConfig({
  root: `${root}apps/dashboard`,
  plugins: [react()],
  resolve: { tsconfigPaths: true },
  server: { port: 8_481, proxy: { '/v1': 'http://127.0.0.1:8480' } },
  build: {
    target: 'es2022',
    // Inlined images and fonts would need exceptions in the content security policy.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    // The page uses contracts' types and error codes. Their schemas, and zod, would double it.
    rolldownOptions: {
      treeshake: { moduleSideEffects: [{ test: /\/libs\/|\/zod\//, sideEffects: false }] },
    },
    // The largest part is the graph library, loaded when its view is opened.
    chunkSizeWarningLimit: 700,
  },
});
