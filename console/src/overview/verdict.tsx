// The verdict at the top of the page: healthy, or the problems with their fixes.
import type { ComponentChildren } from "preact";
import { Button, CopyButton, LinkButton, listOf, messageOf, plural, Status as StatusIcon, Time, type Tone, TONE_ICONS } from "../design";
import { causesOf, type CureLine, type Finding, lostRegions, mergeFindings, splitFix } from "./findings";
import type { LinkView } from "./links";
import type { RegionView } from "./model";
import type { Status } from "./status";

const PROBLEMS_UNFOLDED = 4;
const PARTLY_CHECKED = "The deployment was only partly checked, because the node that answered runs an older release.";

interface BannerProps {
  tone: Tone;
  title: string;
  about: ComponentChildren;
  action?: ComponentChildren;
  /** A line below `about`. */
  next?: ComponentChildren;
  children?: ComponentChildren;
}

function Banner({ tone, title, about, action, next, children }: BannerProps) {
  const Icon = TONE_ICONS[tone];
  return (
    <section class={`verdict ${tone}`} aria-label="Health">
      <div class="verdict-head">
        <Icon />
        <div class="grow">
          <h2 aria-live="polite">{title}</h2>
          <p>{about}</p>
          {next}
        </div>
        {action}
      </div>
      {children}
    </section>
  );
}

function Fix({ text, continues }: CureLine) {
  return (
    <p class={continues ? "muted fix-continued" : "muted"}>
      {splitFix(text).map((part, i) =>
        !part.isCommand ? (
          part.text
        ) : (
          <span key={i} class="fix-command">
            <code>{part.text}</code>
            <CopyButton text={() => part.text} label={`Copy ${part.text}`} />
          </span>
        ),
      )}
    </p>
  );
}

function Findings({ findings, areNotices = false }: { findings: readonly Finding[]; areNotices?: boolean }) {
  return (
    <ul class="findings">
      {findings.map(({ isUrgent, places, what, cure, page }, i) => (
        <li key={i}>
          <StatusIcon tone={areNotices ? "info" : isUrgent ? "bad" : "warn"} />
          <div>
            <p>
              {isUrgent && <span class="visually-hidden">Urgent. </span>}
              <strong>{listOf(places)}:</strong> {what}
            </p>
            {cure.map((line, k) => (
              <Fix key={k} {...line} />
            ))}
          </div>
          {page !== undefined && (
            <LinkButton small href={page.href}>
              {page.title}
            </LinkButton>
          )}
        </li>
      ))}
    </ul>
  );
}

function Folded({ title, children }: { title: string; children: ComponentChildren }) {
  return (
    <details>
      <summary>{title}</summary>
      {children}
    </details>
  );
}

/** After the loss of a site, the first question is what clients experience. `redoubt status` begins with the same sentences. */
function outageHeadline({ summary, problems: all }: Status, problems: readonly Finding[]): BannerProps | undefined {
  if (summary === undefined) {
    return undefined;
  }
  const isContained = summary.contained && problems.filter(({ isUrgent }) => isUrgent).length <= lostRegions(all).length;
  return {
    tone: isContained ? "warn" : "bad",
    title: summary.happened.replace(/\.$/, ""),
    about: summary.clients,
    next: summary.next !== undefined && <Fix text={`Next: ${summary.next}`} continues={false} />,
  };
}

function headline(status: Status, problems: readonly Finding[], regions: readonly RegionView[], links: readonly LinkView[]): BannerProps {
  const total = problems.length + (status.problems_omitted ?? 0);
  const urgent = problems.filter(({ isUrgent }) => isUrgent).length;
  if (total > 0) {
    const some = urgent === 0 ? "None is urgent." : `${urgent} ${urgent === 1 ? "is" : "are"} urgent.`;
    const about = total > 1 ? some : urgent > 0 ? "It is urgent." : "It is not urgent.";
    const tone = urgent > 0 ? "bad" : "warn";
    return { tone, title: plural(total, "problem"), about: status.notices === undefined ? PARTLY_CHECKED : about };
  }
  if (status.notices === undefined) {
    return { tone: "warn", title: "Partly checked", about: PARTLY_CHECKED };
  }
  const doubtful = links.filter(({ connection }) => connection.tone !== "good").length;
  if (doubtful > 0) {
    return { tone: "plain", title: "No problems found", about: `${plural(doubtful, "link")} could not be confirmed.` };
  }
  const nodes = regions.flatMap((region) => region.nodes).length;
  const running = `${plural(nodes, "node")} in ${plural(status.regions.length, "region")} ${nodes === 1 ? "is" : "are"} running`;
  return { tone: "good", title: "Healthy", about: links.length > 0 ? `${running}, and every link is up.` : `${running}.` };
}

export function Verdict({ status, regions, links }: { status: Status; regions: readonly RegionView[]; links: readonly LinkView[] }) {
  const problems = mergeFindings(causesOf(status.problems), regions);
  const notices = mergeFindings(status.notices ?? [], regions);
  const rest = problems.slice(PROBLEMS_UNFOLDED);
  return (
    <Banner {...(outageHeadline(status, problems) ?? headline(status, problems, regions, links))}>
      {problems.length > 0 && <Findings findings={problems.slice(0, PROBLEMS_UNFOLDED)} />}
      {rest.length > 0 && (
        <Folded title={plural(rest.length, "more problem")}>
          <Findings findings={rest} />
          {status.problems_omitted !== undefined && <p>The report had no room for {plural(status.problems_omitted, "more problem")}.</p>}
        </Folded>
      )}
      {notices.length > 0 && (
        <Folded key="notices" title={plural(notices.length, "notice")}>
          <Findings findings={notices} areNotices />
        </Folded>
      )}
    </Banner>
  );
}

/** Says what the loss of each site would cost. An older release does not report that. */
export function Losses({ status, regions }: { status: Status; regions: readonly RegionView[] }) {
  if (status.losses === undefined) {
    return null;
  }
  const worst = status.losses.find(({ kind }) => kind === "loss_of_secrets" || kind === "loss_of_keys") ?? status.losses[0];
  return (
    <section class="verdict plain" aria-label="Loss of a site">
      <Folded title={worst ? `If ${worst.region} were lost now: ${worst.what}` : "The loss of any one site would cost nothing."}>
        <Findings findings={mergeFindings(status.losses, regions)} areNotices />
      </Folded>
    </section>
  );
}

export function Checking() {
  return <Banner tone="plain" title="Checking…" about="Waiting for the reports of all regions." />;
}

export function NoVerdict({ error, answeredMs, retry }: { error: unknown; answeredMs: number | undefined; retry: () => void }) {
  const reason = error instanceof TypeError || error instanceof DOMException ? "The server does not answer." : messageOf(error);
  const about = (
    <>
      {reason}{" "}
      {answeredMs !== undefined && (
        <>
          The last report came <Time ms={answeredMs} />.
        </>
      )}
    </>
  );
  return <Banner tone="bad" title="Status unknown" about={about} action={<Button onClick={retry}>Try again</Button>} />;
}
