//! The texts about a page that is out of date, and about a form whose choice does not apply any more.

texts! {
    Outdated {
        /// Followed by the reason.
        page { en: "This page is out of date.", es: "Esta página no está actualizada." }
        /// The reason if the service has given none.
        unreachable { en: "The service cannot be reached.", es: "No se puede conectar con el servicio." }
        reload { en: "Reload", es: "Recargar" }
        already_enabled { en: "This webhook is already enabled.", es: "Este webhook ya está habilitado." }
        backlog_not_chosen {
            en: "This webhook was enabled in the meantime, so your choice was not applied: it has discarded no event and \
                 restored none.",
            es: "Este webhook ya se había habilitado, así que tu elección no se ha aplicado: no ha descartado ni recuperado \
                 ningún evento.",
        }
        disabled_again {
            en: "Not enabled yet: this webhook was enabled and disabled again in the meantime. Check the numbers, and \
                 choose again.",
            es: "Aún no se ha habilitado: mientras tanto, este webhook se habilitó y volvió a deshabilitarse. Revisa las \
                 cifras y elige de nuevo.",
        }
        settings_changed {
            en: "Your choice was not applied, because this webhook was changed in the meantime. Check whether you still \
                 need it.",
            es: "Tu elección no se ha aplicado porque este webhook se ha modificado mientras tanto. Comprueba si aún la \
                 necesitas.",
        }
        already_accepted(status: u16) {
            en: format!("{status} already counts as delivered."),
            es: format!("{status} ya cuenta como entregado."),
        }
        not_rotated {
            en: "The secret was rotated in the meantime, so it was not rotated again.",
            es: "El secreto ya se había rotado, así que no se ha vuelto a rotar.",
        }
        not_finished {
            en: "The rotation was not finished, because the secret was rotated again in the meantime. Give your server the \
                 newest secret first.",
            es: "La rotación no se ha finalizado porque el secreto ha vuelto a rotarse mientras tanto. Configura antes el \
                 secreto más reciente en tu servidor.",
        }
        already_finished {
            en: "The rotation has already ended. Only the new secret signs.",
            es: "La rotación ya había terminado. Solo firma el secreto nuevo.",
        }
    }
}
