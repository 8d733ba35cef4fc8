// Replaces OpenSSL's default CA file in the holdfast command, through the linker's option --wrap. Setting
// SSL_CERT_FILE instead would also change the programs that the command runs.
#include "system_cas.h"

const char* __wrap_X509_get_default_cert_file(void) { return system_ca_file(); }
