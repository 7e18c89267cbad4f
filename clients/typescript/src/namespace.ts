// GRAPEVINE_NAMESPACE separates copies of one application, such as staging and production, which
// share their daemons: see docs/guide/frameworks.md. Node only.

/** Empty if the variable is unset or empty. 63 is the limit of a namespace in Kubernetes. */
export function readNamespace(): string {
  const namespace = process.env.GRAPEVINE_NAMESPACE ?? "";
  if (/^[\w-]{0,63}$/.test(namespace)) return namespace;
  const cure = "use 1 to 63 letters, digits, - and _, or unset it";
  throw new TypeError(`the value '${namespace}' of GRAPEVINE_NAMESPACE is wrong; ${cure}`);
}
