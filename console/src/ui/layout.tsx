import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { useStale } from "../api";
import { Icon, type IconName, type Tone } from "./icon";
import { Badge } from "./status";

interface Link {
  label: string;
  href: string;
}

interface PageProps {
  title: string;
  subtitle?: ComponentChildren;
  crumbs?: Link[];
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

export function Page({ title, subtitle, crumbs = [], actions, children }: PageProps) {
  useEffect(() => {
    document.title = `${title} · Holdfast`;
  }, [title]);
  const stale = useStale();
  return (
    <div class="page stack">
      <div class="page-head spread">
        <div>
          {crumbs.length > 0 && (
            <nav class="crumbs" aria-label="Breadcrumb">
              {crumbs.map((crumb) => (
                <span key={crumb.href}>
                  <a href={crumb.href}>{crumb.label}</a>
                  <Icon name="chevron" />
                </span>
              ))}
            </nav>
          )}
          <div class="page-title">
            <h1>{title}</h1>
            {stale && <Badge tone="warn" icon="clock">Stale data</Badge>}
          </div>
          {subtitle && <div class="page-subtitle">{subtitle}</div>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </div>
      {children}
    </div>
  );
}

interface CardProps {
  title?: ComponentChildren;
  actions?: ComponentChildren;
  flush?: boolean;
  children?: ComponentChildren;
}

export function Card({ title, actions, flush, children }: CardProps) {
  return (
    <section class="card">
      {(title || actions) && (
        <div class="card-head spread">
          {title && <h2>{title}</h2>}
          {actions && <div class="row">{actions}</div>}
        </div>
      )}
      <div class={flush ? "card-flush" : "card-body"}>{children}</div>
    </section>
  );
}

interface StatProps {
  label: string;
  value: ComponentChildren;
  hint?: ComponentChildren;
  tone?: Tone;
}

export function Stat({ label, value, hint, tone }: StatProps) {
  return (
    <div class={`stat tone-${tone ?? "neutral"}`}>
      <div class="stat-label">{label}</div>
      <div class="stat-value">
        {tone && tone !== "neutral" && <Icon name={tone} />}
        {value}
      </div>
      {hint && <div class="muted small">{hint}</div>}
    </div>
  );
}

export function Facts({ items }: { items: [string, ComponentChildren][] }) {
  return (
    <dl class="facts">
      {items.map(([term, value]) => (
        <div key={term}>
          <dt>{term}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export function Tabs({ label, items }: { label: string; items: (Link & { current: boolean })[] }) {
  return (
    <nav class="tabs" aria-label={label}>
      {items.map((item) => (
        <a key={item.href} href={item.href} aria-current={item.current ? "page" : undefined}>
          {item.label}
        </a>
      ))}
    </nav>
  );
}

interface EmptyProps {
  icon?: IconName;
  title: string;
  children?: ComponentChildren;
}

export function Empty({ icon = "info", title, children }: EmptyProps) {
  return (
    <div class="empty">
      <span class="empty-icon">
        <Icon name={icon} />
      </span>
      <h2>{title}</h2>
      {children}
    </div>
  );
}
