// A resolve hook that rejects the kit's imports of Node.js modules, as a browser would.
export async function resolve(specifier, context, next) {
  const resolved = await next(specifier, context);
  if (resolved.url.startsWith("node:") && context.parentURL.includes("/shardnet-kit/")) throw new Error(`${context.parentURL} imports ${specifier}`);
  return resolved;
}
