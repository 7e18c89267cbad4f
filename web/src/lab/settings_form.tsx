// The settings of a run, as the daemon describes them, and the differences of the second run.

import { Checkbox, Choice, Form } from "../common/form";
import type { Bench } from "./bench";
import { otherValue, settingOf } from "./link";
import { openingText } from "./opening";
import type { ExperimentDescription, SettingDescription, SettingValue } from "./protocol";

/** Choices with longer titles have the whole width. */
const kShortChoice = 11;

function hintOf({ about = "", min, max, unit = "" }: SettingDescription): string {
  return min === undefined || max === undefined ? about : `${about} From ${min} to ${max} ${unit}`.trim();
}

/** `onChange` returns whether the value is accepted. */
function SettingField({ setting, value, onChange }: {
  setting: SettingDescription; value: SettingValue; onChange: (text: string) => boolean;
}) {
  const { title: label, choices = [], unit, min, max } = setting;
  const title = hintOf(setting);
  switch (setting.type) {
    case "boolean":
      return <Checkbox label={label} class="lab-check" title={title} isChecked={value === true}
        onCheck={(isChecked) => onChange(String(isChecked))} />;
    case "choice":
      return <Choice label={label} title={title} value={String(value)} onChoose={onChange}
        class={choices.some((choice) => choice.title.length > kShortChoice) ? "field lab-wide" : "field"}
        options={choices.map((choice) => [choice.value, choice.title] as const)} />;
    case "integer": case "number":
      return (
        <label class="field" title={title}>
          {label}{unit ? ` (${unit})` : ""}
          <input type="number" step={setting.type === "integer" ? 1 : "any"} min={min ?? ""} max={max ?? ""}
            value={String(value)} onChange={({ currentTarget: input }) => {
              if (!onChange(input.value)) input.value = String(value);
            }} />
        </label>
      );
  }
}

/** The differences of the second run. Both runs have the same seed. */
function Comparison({ bench, experiment }: { bench: Bench; experiment: ExperimentDescription }) {
  const { settings, compare } = bench.link.value;
  const choosable = experiment.settings.filter((each) => each.name !== "seed");
  const first = choosable.find((each) => each.name === "k" || each.type === "choice") ?? choosable[0];
  const toggle = (
    <Checkbox label="A second run beside it, same random number" class="lab-check" isChecked={compare !== null}
      onCheck={(isChecked) => bench.setComparing(!isChecked ? null
        : first === undefined ? {} : { [first.name]: otherValue(first, settings) })} />
  );
  if (compare === null) return toggle;
  const differing = choosable.filter((each) => compare[each.name] !== undefined);
  const free = choosable.filter((each) => compare[each.name] === undefined);
  return (
    <>
      {toggle}
      <fieldset class="lab-compare">
        <legend>In the second run</legend>
        <div class="lab-fields">
          {differing.map((setting) => (
            <div key={setting.name} class="lab-difference">
              <SettingField setting={setting} value={settingOf(setting, compare)}
                onChange={(text) => bench.setCompared(setting.name, text)} />
              <button type="button" class="plain" aria-label={`${setting.title} as in the first run`}
                onClick={() => bench.setCompared(setting.name, null)}>×</button>
            </div>
          ))}
        </div>
        <Choice label="Another difference" value="" options={[["", "choose a setting"],
          ...free.map((each) => [each.name, each.title] as const)]} onChoose={(name) => {
          const setting = free.find((each) => each.name === name);
          if (setting !== undefined) bench.setCompared(name, otherValue(setting, settings));
        }} />
      </fieldset>
    </>
  );
}

export function ExperimentChoice({ bench }: { bench: Bench }) {
  const experiment = bench.experiment.value;
  if (experiment === undefined) return null;
  const opening = openingText(experiment, bench.link.value.settings);
  const choose = (name: string) => {
    bench.setExperiment(name);
    bench.playUnasked();
  };
  return (
    <div class="card stack">
      <Choice label="Experiment" value={experiment.name} onChoose={choose}
        options={bench.catalogue.experiments.map((each) => [each.name, each.title] as const)} />
      <p class="quiet">{experiment.about}</p>
      {opening !== "" && <p>{opening}</p>}
      {experiment.name === "detection" && (
        <p>To kill a member yourself, open <em>Interfere</em>, choose <em>Kill</em>, and click the member.</p>
      )}
    </div>
  );
}

/** `only` names the settings of a chapter; null shows all, and the comparison. */
export function SettingsForm({ bench, only }: { bench: Bench; only: readonly string[] | null }) {
  const experiment = bench.experiment.value;
  if (experiment === undefined) return null;
  return (
    <Form aria-label="Settings of the run">
      <div class="lab-fields">
        {experiment.settings.filter((each) => only === null || only.includes(each.name)).map((setting) => (
          <SettingField key={setting.name} setting={setting} value={settingOf(setting, bench.link.value.settings)}
            onChange={(text) => bench.setSetting(setting.name, text)} />
        ))}
      </div>
      {only === null && <Comparison bench={bench} experiment={experiment} />}
      <p class="problem" role="alert">{bench.problem.value}</p>
    </Form>
  );
}
