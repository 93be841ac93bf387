//! TLS through the platform's library. The rustls in Debian 12 cannot verify IP addresses, by which most clusters know their nodes.

use std::io;

use native_tls::{Certificate, Protocol};
use tokio::net::TcpStream;
use tokio_native_tls::{TlsConnector, TlsStream};

use crate::{Error, Result};

pub(crate) fn connector(authorities: Option<&[u8]>) -> Result<TlsConnector> {
    let invalid = |error| Error::invalid(format!("cannot set up TLS: {error}"));
    let mut builder = native_tls::TlsConnector::builder();
    builder.request_alpns(&["h2"]).min_protocol_version(Some(Protocol::Tlsv12));
    if let Some(pem) = authorities {
        const END: &str = "-----END CERTIFICATE-----";
        let pem = String::from_utf8_lossy(pem);
        if !pem.contains(END) {
            return Err(Error::invalid("the TLS authorities contain no certificate in PEM format"));
        }
        builder.disable_built_in_roots(true);
        for block in pem.split_inclusive(END).filter(|block| block.ends_with(END)) {
            builder.add_root_certificate(Certificate::from_pem(block.as_bytes()).map_err(invalid)?);
        }
    }
    Ok(builder.build().map_err(invalid)?.into())
}

pub(crate) async fn connect(connector: &TlsConnector, endpoint: &str, socket: TcpStream) -> io::Result<TlsStream<TcpStream>> {
    let host = endpoint.rsplit_once(':').map_or(endpoint, |(host, _)| host).trim_matches(['[', ']']);
    connector.connect(host, socket).await.map_err(|error| {
        // Only the text distinguishes a rejected certificate from a broken connection.
        let message = format!("the TLS handshake failed: {error}");
        io::Error::new(if message.contains("certificate") { io::ErrorKind::InvalidData } else { io::ErrorKind::Other }, message)
    })
}
