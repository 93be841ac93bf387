use std::sync::Arc;
use std::{fmt, io};

use async_trait::async_trait;

/// An access key with its secret. `Debug` shows neither.
#[derive(Clone, PartialEq, Eq)]
pub struct Credentials {
    authorization: Arc<str>,
    session_token: Option<Arc<str>>,
}

impl Credentials {
    pub fn new(access_key: impl AsRef<str>, secret_key: impl AsRef<str>) -> Self {
        let keys = base64::encode(format!("{}:{}", access_key.as_ref(), secret_key.as_ref()));
        Self { authorization: format!("Basic {keys}").into(), session_token: None }
    }

    /// Adds the token of temporary credentials.
    pub fn with_session_token(self, token: impl AsRef<str>) -> Self {
        Self { session_token: Some(token.as_ref().into()), ..self }
    }

    pub(crate) fn headers(&self) -> Vec<(&'static str, &str)> {
        let mut headers = vec![("authorization", &*self.authorization)];
        headers.extend(self.session_token.as_deref().map(|token| ("x-amz-security-token", token)));
        headers
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").finish_non_exhaustive()
    }
}

/// A source of credentials that can change.
#[async_trait]
pub trait CredentialsProvider: Send + Sync + 'static {
    /// Returns the current credentials. The client asks for each call, so cache them until shortly before they expire.
    async fn credentials(&self) -> io::Result<Credentials>;
}

#[async_trait]
impl CredentialsProvider for Credentials {
    async fn credentials(&self) -> io::Result<Credentials> {
        Ok(self.clone())
    }
}

#[async_trait]
impl CredentialsProvider for tokio::sync::watch::Receiver<Credentials> {
    async fn credentials(&self) -> io::Result<Credentials> {
        Ok(self.borrow().clone())
    }
}
