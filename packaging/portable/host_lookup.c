// Limits host name lookups to /etc/hosts and DNS, which are built into glibc. The host's /etc/nsswitch.conf
// can name other sources, but their modules are compiled for the host's version of glibc and can crash any
// other version.
#include <nss.h>

__attribute__((constructor)) static void use_built_in_sources(void) {
  __nss_configure_lookup("hosts", "files dns");
}
