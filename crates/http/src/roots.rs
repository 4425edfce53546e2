//! The root certificates that HTTP clients trust, including that of deliveries.
//!
//! Container images often have no certificates. Mozilla's are then used, which are built in.

use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

/// What is wrong with extra root certificates.
#[derive(Debug, thiserror::Error)]
#[error("cannot read the extra root certificates: {0}")]
pub struct InvalidRoots(pub String);

/// The system's roots or else the built-in ones, and the extra ones.
pub fn roots(system: Vec<CertificateDer<'static>>, extra_pem: Option<&[u8]>) -> Result<RootCertStore, InvalidRoots> {
    let mut roots = RootCertStore::empty();
    // Systems often have some certificates that cannot be parsed. They are skipped.
    roots.add_parsable_certificates(system);
    if roots.is_empty() {
        roots.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned());
    }
    with_extra(roots, extra_pem)
}

pub fn with_extra(mut roots: RootCertStore, extra_pem: Option<&[u8]>) -> Result<RootCertStore, InvalidRoots> {
    let Some(pem) = extra_pem else { return Ok(roots) };
    let invalid = |error: &dyn std::fmt::Display| InvalidRoots(error.to_string());
    let system_roots = roots.len();
    for certificate in CertificateDer::pem_slice_iter(pem) {
        let certificate = certificate.map_err(|error| invalid(&error))?;
        roots.add(certificate).map_err(|error| invalid(&error))?;
    }
    if roots.len() == system_roots { Err(invalid(&"no certificate found")) } else { Ok(roots) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn certificate() -> (CertificateDer<'static>, String) {
        let generated = rcgen::generate_simple_self_signed(["a.example".to_owned()]).unwrap();
        (generated.cert.der().clone(), generated.cert.pem())
    }

    #[test]
    fn without_system_certificates_the_built_in_ones_are_trusted() {
        assert_eq!(roots(vec![], None).unwrap().len(), webpki_roots::TLS_SERVER_ROOTS.len());
    }

    #[test]
    fn with_system_certificates_only_those_are_trusted() {
        assert_eq!(roots(vec![certificate().0], None).unwrap().len(), 1);
    }

    #[test]
    fn extra_certificates_are_trusted_in_addition() {
        let pem = format!("{}\n{}", certificate().1, certificate().1);
        assert_eq!(roots(vec![certificate().0], Some(pem.as_bytes())).unwrap().len(), 3);
        assert_eq!(roots(vec![], Some(pem.as_bytes())).unwrap().len(), webpki_roots::TLS_SERVER_ROOTS.len() + 2);
    }

    #[test]
    fn an_extra_file_without_certificates_is_an_error() {
        let invalid = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        for pem in ["", "no certificate", invalid] {
            assert!(roots(vec![], Some(pem.as_bytes())).is_err(), "{pem:?}");
        }
    }
}
