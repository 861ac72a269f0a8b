//! Tests which clients share an allowance.

use access::Principal;
use metadata::decide::PRODUCER_BYTE_RATE;
use metadata::records::{ClientQuotaRecord, QuotaEntity};
use metadata::{Image, Record};
use wire::ApiKey;

use super::*;

/// Returns the metadata of a cluster in which the clients with these properties may write 100 bytes per second.
fn image(properties: &[(&str, Option<&str>)]) -> Image {
    image_with(properties, PRODUCER_BYTE_RATE, 100.0)
}

/// Returns the metadata of a cluster in which the clients with these properties have the quota `key`.
fn image_with(properties: &[(&str, Option<&str>)], key: &str, value: f64) -> Image {
    let property = |(kind, name): &(&str, Option<&str>)| QuotaEntity {
        entity_type: (*kind).into(),
        entity_name: name.map(Into::into),
    };
    let entity = properties.iter().map(property).collect();
    let quota = ClientQuotaRecord { entity, key: key.into(), value, remove: false };
    let mut image = Image::default();
    image.apply(&Record::ClientQuota(quota)).unwrap();
    image
}

fn limits(quotas: &Quotas, image: &Image, user: &str, client_id: &str) -> Option<Arc<ClientQuotaAllowances>> {
    CachedClientQuotas::default().of(image.quotas(), &Principal::user(user), client_id, quotas)
}

#[test]
fn clients_share_an_allowance_as_their_quota_says() {
    for (properties, others) in [
        (&[("user", None)][..], [true, false, false]),
        (&[("client-id", None)], [false, true, false]),
        (&[("user", None), ("client-id", None)], [false, false, false]),
    ] {
        let (quotas, image) = (Quotas::new(Clock::real(), QuotaWindows::default()), image(properties));
        limits(&quotas, &image, "u", "c").unwrap().produced(10_000);
        let pauses =
            |user, client_id| !limits(&quotas, &image, user, client_id).unwrap().answered(ApiKey::PRODUCE, 0).is_zero();
        assert!(pauses("u", "c"), "{properties:?}");
        assert_eq!([pauses("u", "other"), pauses("other", "c"), pauses("other", "other")], others, "{properties:?}");
        let fetched = limits(&quotas, &image, "u", "c").unwrap().answered(ApiKey::FETCH, 1 << 40);
        assert!(fetched.is_zero(), "there is no quota on reading");
    }
}

#[test]
fn clients_without_quotas_have_no_limits() {
    let quotas = Quotas::new(Clock::real(), QuotaWindows::default());
    assert!(limits(&quotas, &Image::default(), "u", "c").is_none());
    assert!(limits(&quotas, &image(&[("user", Some("other"))]), "u", "c").is_none());
}

#[test]
fn allowances_of_clients_that_are_gone_are_removed() {
    let (quotas, image) = (Quotas::new(Clock::real(), QuotaWindows::default()), image(&[("client-id", None)]));
    limits(&quotas, &image, "u", "busy").unwrap().produced(1 << 30);
    let kept = limits(&quotas, &image, "u", "kept");
    for number in 0..5 * KEPT_MIN {
        limits(&quotas, &image, "u", &number.to_string());
    }
    let allowances = quotas.allowances.lock();
    assert!(allowances.by_owner.len() <= 2 * KEPT_MIN);
    let has = |id: &str| allowances.by_owner.keys().any(|owner| owner.client_id.as_deref() == Some(id));
    assert!(has("busy") && has("kept") && kept.is_some());
}

/// With a quota of 0, each client has used up its allowance for ever.
#[test]
fn clients_without_any_allowance_are_forgotten() {
    let (quotas, image) = (
        Quotas::new(Clock::real(), QuotaWindows::default()),
        image_with(&[("client-id", None)], PRODUCER_BYTE_RATE, 0.0),
    );
    let of_ip = image_with(&[("ip", None)], CONNECTION_CREATION_RATE, 0.0);
    for number in 0..5 * KEPT_MIN as u32 {
        limits(&quotas, &image, "u", &number.to_string()).unwrap().produced(1);
        assert!(quotas.excess_connection(of_ip.quotas(), IpAddr::from(number.to_be_bytes())).is_some());
    }
    assert!(quotas.allowances.lock().by_owner.len() <= 2 * KEPT_MIN);
}

#[test]
fn unused_allowances_are_removed_after_a_while_even_if_they_are_few() {
    let (quotas, image) = (Quotas::new(Clock::real(), QuotaWindows::default()), image(&[("client-id", None)]));
    limits(&quotas, &image, "u", "gone").unwrap().produced(1 << 30);
    let kept = limits(&quotas, &image, "u", "kept");
    let mut allowances = quotas.allowances.lock();
    let now = quotas.clock.monotonic();
    allowances.remove_unused(now + REMOVAL_INTERVAL / 2);
    assert_eq!(allowances.by_owner.len(), 2);
    allowances.remove_unused(now + 2 * REMOVAL_INTERVAL);
    assert!(allowances.by_owner.len() == 1 && kept.is_some());
}
