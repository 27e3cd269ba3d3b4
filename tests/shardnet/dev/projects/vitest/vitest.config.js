export default { test: { globalSetup: "./setup.js", testTimeout: 240_000, teardownTimeout: 240_000 } };
