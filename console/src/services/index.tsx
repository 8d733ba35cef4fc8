import { can } from "../api";
import { Empty, Page, useRoute } from "../ui";
import { ServiceList } from "./list";
import { ServicePage } from "./service";
import "./services.css";

export function ServicesView() {
  const { name } = useRoute();
  if (typeof name === "string" && can("read", "services", name === "" ? undefined : name)) {
    return name === "" ? <ServiceList /> : <ServicePage key={name} name={name} />;
  }
  return (
    <Page title="Services">
      {typeof name === "string" ? (
        <Empty icon="services" title="No permission">
          <p>Your user may not read {name === "" ? "any service" : "this service"}.</p>
        </Empty>
      ) : (
        <Empty icon="services" title="Invalid service name">
          <p>The name in this address is not valid UTF-8.</p>
        </Empty>
      )}
    </Page>
  );
}
