// Small pieces that the tables of the Clients view share.
import type { Kind } from "../api";
import { formatName, href } from "../ui";

/** The member reports all removed users under this name, which a request cannot select. */
const REMOVED_USERS = "(removed users)";

export function Name({ name }: { name: string }) {
  return <bdi class="clients-name wrap">{formatName(name)}</bdi>;
}

export function UserName({ user }: { user: string }) {
  if (user === "") return <span class="muted">No user</span>;
  const name = <Name name={user} />;
  return user === REMOVED_USERS ? name : <a href={href("clients", user)}>{name}</a>;
}

export function Address({ address }: { address: string }) {
  return <span class="mono">{formatName(address)}</span>;
}

/** An account belongs to a user, or to an address whose clients have no user. */
export function AccountName({ user, address }: { user: string; address: string }) {
  return user === "" ? <Address address={address} /> : <UserName user={user} />;
}

export function Names({ kind, text }: { kind: Kind; text: string }) {
  return (
    <div>
      <span class="muted">{kind}</span> <bdi class="mono wrap">{text}</bdi>
    </div>
  );
}
