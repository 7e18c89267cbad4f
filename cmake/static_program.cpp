// What the static program needs in order to run on another distribution than that of its build.
#include <initializer_list>
#include <nss.h>
#include <unistd.h>

namespace {

/// The modules that /etc/nsswitch.conf names are made for the host's C library, and crash ours.
/// These two sources are built in.
[[gnu::constructor]] void use_built_in_name_services() {
    for (const char* const database : {"passwd", "group", "initgroups", "services", "protocols"}) {
        ::__nss_configure_lookup(database, "files");
    }
    ::__nss_configure_lookup("hosts", "files dns");
}

}  // namespace

/// Replaces the function of OpenSSL, which knows only Debian's path. SSL_CERT_FILE still wins.
const char* find_authorities() asm("__wrap_X509_get_default_cert_file");
const char* find_authorities() {
    // Debian and Alpine; Red Hat, in two places; SUSE.
    for (const char* const path :
         {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
          "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem"}) {
        if (::access(path, R_OK) == 0) return path;
    }
    return "/etc/ssl/cert.pem";
}
