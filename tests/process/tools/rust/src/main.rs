//! This program runs the AWS SDK for Rust or AWS's caching library through a switchover. The clients take all
//! settings from the environment. compiled_clients.py describes how the program and its test take turns.
#![deny(warnings)]

use std::num::NonZeroUsize;
use std::time::{Duration, SystemTime};

use aws_config::{BehaviorVersion, SdkConfig};
use aws_sdk_secretsmanager::Client;
use aws_sdk_secretsmanager::error::{ProvideErrorMetadata, SdkError};
use aws_sdk_secretsmanager::operation::get_secret_value::GetSecretValueError;
use aws_sdk_secretsmanager::primitives::Blob;
use aws_sdk_secretsmanager::types::{Filter, FilterNameStringType};
use aws_secretsmanager_caching::SecretsManagerCachingClient as Cache;

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;

const BINARY: &[u8] = &[0, 1, 0xfe, 0xff];

fn await_switchover() -> Result {
    println!("ready");
    assert_eq!(std::io::stdin().read_line(&mut String::new())?, 1);
    Ok(())
}

/// Returns the server's error for a call that must fail.
fn refusal<T: std::fmt::Debug, E: std::fmt::Debug>(result: std::result::Result<T, SdkError<E>>) -> E {
    match result {
        Err(SdkError::ServiceError(error)) => error.into_err(),
        other => panic!("the server did not refuse the call: {other:?}"),
    }
}

/// Creates, lists, reads and deletes secrets whose names begin with the prefix.
async fn exercise(client: &Client, prefix: &str) -> Result {
    let names: Vec<String> = (0..5).map(|i| format!("{prefix}{i}")).collect();
    for name in &names {
        client.create_secret().name(name).secret_binary(Blob::new(BINARY)).send().await?;
    }
    let first = client.get_secret_value().secret_id(&names[0]);
    let found = first.clone().send().await?;
    assert_eq!((found.secret_binary(), found.secret_string()), (Some(&Blob::new(BINARY)), None));
    assert!(SystemTime::try_from(found.created_date.unwrap())?.elapsed()? < Duration::from_secs(3600));

    let filter = Filter::builder().key(FilterNameStringType::Name).values(prefix).build();
    let pages = client.list_secrets().filters(filter.clone()).max_results(2).into_paginator().send().try_collect().await?;
    assert_eq!(pages.len(), 3);
    let mut listed: Vec<&str> = pages.iter().flat_map(|page| page.secret_list()).filter_map(|secret| secret.name()).collect();
    listed.sort();
    assert_eq!(listed, names);
    let pages = client.batch_get_secret_value().filters(filter).max_results(2).into_paginator().send().try_collect().await?;
    let values: Vec<_> = pages.iter().flat_map(|page| page.secret_values()).map(|secret| secret.secret_binary()).collect();
    assert_eq!(values, [Some(&Blob::new(BINARY)); 5]);

    let missing = refusal(client.get_secret_value().secret_id(format!("{prefix}missing")).send().await);
    assert!(missing.is_resource_not_found_exception(), "{missing:?}");
    let exists = refusal(client.create_secret().name(&names[0]).secret_string("other").send().await);
    assert!(exists.is_resource_exists_exception(), "{exists:?}");
    let token = refusal(client.list_secrets().next_token("wrong").send().await);
    assert!(token.is_invalid_next_token_exception(), "{token:?}");
    assert_eq!(refusal(client.create_secret().name("forbidden").send().await).code(), Some("AccessDeniedException"));
    client.delete_secret().secret_id(&names[0]).send().await?;
    let deleted = refusal(first.send().await);
    assert!(deleted.is_invalid_request_exception(), "{deleted:?}");
    Ok(())
}

async fn sdk(settings: &SdkConfig) -> Result {
    let (client, tokens) = (Client::new(settings), aws_sdk_sts::Client::new(settings));
    let session = Some(std::env::var("SESSION_ARN")?);
    let arn = client.create_secret().name("app/db").secret_string("before").send().await?.arn.unwrap();
    assert_eq!(tokens.get_caller_identity().send().await?.arn, session);
    exercise(&client, "app/before/").await?;

    await_switchover()?;
    client.put_secret_value().secret_id(&arn).secret_string("after").send().await?;
    let read = client.get_secret_value().secret_id(&arn);
    assert_eq!(read.clone().send().await?.secret_string(), Some("after"));
    assert_eq!(read.version_stage("AWSPREVIOUS").send().await?.secret_string(), Some("before"));
    assert_eq!(tokens.get_caller_identity().send().await?.arn, session);
    exercise(&client, "app/after/").await
}

async fn cached(cache: &Cache, stage: Option<&str>, refresh_now: bool) -> Result<String> {
    Ok(cache.get_secret_value("app/db", None, stage, refresh_now).await?.secret_string.unwrap())
}

async fn cached_binary(cache: &Cache) -> Result<Vec<u8>> {
    Ok(cache.get_secret_value("app/binary", None, None, false).await?.secret_binary.unwrap().into_inner())
}

async fn cache(settings: &SdkConfig) -> Result {
    let (size, ttl) = (NonZeroUsize::new(10).unwrap(), Duration::from_millis(200));
    let client = Client::new(settings);
    client.create_secret().name("app/db").secret_string("before").send().await?;
    client.create_secret().name("app/binary").secret_binary(Blob::new(BINARY)).send().await?;
    let hourly = Cache::default(size, Duration::from_secs(3600)).await?;
    let brief = Cache::default(size, ttl).await?;
    assert_eq!(cached(&hourly, None, false).await?, "before");
    assert_eq!(cached(&brief, None, false).await?, "before");
    assert_eq!(cached_binary(&brief).await?, BINARY);

    await_switchover()?;
    client.put_secret_value().secret_id("app/db").secret_string("after").send().await?;
    tokio::time::sleep(ttl).await;
    assert_eq!(cached(&brief, None, false).await?, "after");
    assert_eq!(cached(&brief, Some("AWSPREVIOUS"), false).await?, "before");
    assert_eq!(cached_binary(&brief).await?, BINARY);
    let missing = brief.get_secret_value("app/missing", None, None, false).await.unwrap_err();
    let typed = missing.downcast_ref::<SdkError<GetSecretValueError>>().and_then(SdkError::as_service_error);
    assert!(typed.is_some_and(GetSecretValueError::is_resource_not_found_exception), "{missing:?}");
    assert_eq!(cached(&hourly, None, false).await?, "before");
    assert_eq!(cached(&hourly, None, true).await?, "after");
    Ok(())
}

#[tokio::main]
async fn main() -> Result {
    let settings = aws_config::load_defaults(BehaviorVersion::latest()).await;
    match std::env::args().nth(1).as_deref() {
        Some("sdk") => sdk(&settings).await?,
        Some("cache") => cache(&settings).await?,
        _ => return Err("the argument must be sdk or cache".into()),
    }
    println!("ok");
    Ok(())
}
