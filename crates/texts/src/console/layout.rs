//! The texts that several pages share, and those of the error page and of signing in.

use crate::{NO_PLAN, plan_names};

texts! {
    /// Buttons and links that several pages have.
    Actions {
        cancel { en: "Cancel", es: "Cancelar" }
        clear_filters { en: "Clear filters", es: "Quitar filtros" }
        close { en: "Close", es: "Cerrar" }
        copy { en: "Copy", es: "Copiar" }
        copied { en: "Copied", es: "Copiado" }
        /// The browser has refused to copy a text.
        copy_by_hand {
            en: "Selected. Copy it with Ctrl+C or ⌘C.",
            es: "Seleccionado. Cópialo con Ctrl+C o ⌘C.",
        }
        delete { en: "Delete", es: "Eliminar" }
        disable { en: "Disable", es: "Deshabilitar" }
        edit { en: "Edit", es: "Editar" }
        enable { en: "Enable", es: "Habilitar" }
        filter { en: "Filter", es: "Filtrar" }
        /// The label of the menu with the less frequent actions.
        more { en: "More", es: "Más" }
        /// Enables a webhook once its URL is verified.
        verify { en: "Verify", es: "Verificar" }
        resend { en: "Resend", es: "Reenviar" }
        save { en: "Save", es: "Guardar" }
    }

    /// Labels and column headers that several pages have.
    Terms {
        action { en: "Action", es: "Acción" }
        all_events { en: "All events", es: "Todos los eventos" }
        any { en: "Any", es: "Todos" }
        attempts { en: "Attempts", es: "Intentos" }
        body { en: "Body", es: "Cuerpo" }
        custom_headers { en: "Custom headers", es: "Encabezados personalizados" }
        dropped_events { en: "Dropped events", es: "Eventos descartados" }
        duration { en: "Duration", es: "Duración" }
        error_quota { en: "Error quota", es: "Cuota de errores" }
        event { en: "Event", es: "Evento" }
        event_type { en: "Event type", es: "Tipo de evento" }
        events { en: "Events", es: "Eventos" }
        lanes { en: "Simultaneous deliveries", es: "Envíos simultáneos" }
        next_attempt { en: "Next attempt", es: "Próximo intento" }
        none { en: "None", es: "Ninguno" }
        oldest_event { en: "Oldest queued event", es: "Evento en cola más antiguo" }
        queued { en: "Queued", es: "En cola" }
        reason { en: "Reason", es: "Motivo" }
        received { en: "Received", es: "Recibido" }
        resent { en: "Resent", es: "Reenviado" }
        result { en: "Result", es: "Resultado" }
        signing_secret { en: "Signing secret", es: "Secreto de firma" }
        since { en: "Since", es: "Desde" }
        status { en: "Status", es: "Estado" }
        webhook { en: "Webhook", es: "Webhook" }
        webhooks { en: "Webhooks", es: "Webhooks" }
        workspace { en: "Workspace", es: "Espacio de trabajo" }
    }

    /// Outcomes of an attempt.
    Outcome {
        delivered { en: "Delivered", es: "Entregado" }
        failed { en: "Failed", es: "Fallido" }
        unsubscribed { en: "Skipped: no longer subscribed", es: "Omitido: suscripción cancelada" }
        erased { en: "Skipped: data erased", es: "Omitido: datos eliminados" }
        recalled { en: "Withdrawn by the platform", es: "Retirado por la plataforma" }
    }

    /// What surrounds every page.
    Shell {
        skip_to_content { en: "Skip to content", es: "Saltar al contenido" }
        breadcrumbs { en: "Breadcrumbs", es: "Ruta de navegación" }
        administration { en: "Administration", es: "Administración" }
        /// The link to the platform.
        back { en: "Back", es: "Volver" }
        /// A workspace and its plan.
        workspace(name: &str, plan: &str) {
            match plan {
                NO_PLAN => { en: name, es: name }
                _ => { en: format!("{name} ({plan} plan)"), es: format!("{name} (plan {})", plan_names(plan)) }
            }
        }
        read_only { en: "Read-only access", es: "Solo lectura" }
        /// Shows administrators and staff the pages of a workspace as its users see them.
        view_as_customer { en: "View as customer", es: "Ver como cliente" }
        deliveries_paused {
            en: "All deliveries are paused. Events wait until an administrator resumes them:",
            es: "Todas las entregas están en pausa. Los eventos esperan hasta que un administrador las reanude:",
        }
        viewing_as_customer(workspace: &str) {
            en: format!("You see {workspace} as the customer does. You cannot change anything."),
            es: format!("Ves {workspace} como lo ve el cliente. No puedes cambiar nada."),
        }
        view_without_payloads {
            en: "Unlike the customer, you see no bodies of events or responses.",
            es: "A diferencia del cliente, no ves el cuerpo de los eventos ni de las respuestas.",
        }
        end_view { en: "Back to your own view", es: "Volver a tu vista" }
        sign_out { en: "Sign out", es: "Cerrar sesión" }
        /// Followed by the name of the time zone.
        time_zone { en: "Time zone:", es: "Zona horaria:" }
        api_documentation { en: "API documentation", es: "Documentación de la API" }
    }

    ErrorPage {
        not_found { en: "Not found", es: "No encontrado" }
        access_denied { en: "Access denied", es: "Acceso denegado" }
        unavailable { en: "Temporarily unavailable", es: "No disponible temporalmente" }
        conflict { en: "Not possible at the moment", es: "No es posible en este momento" }
        other { en: "Something went wrong", es: "Se ha producido un error" }
        home { en: "Back to the console", es: "Volver a la consola" }
    }

    SignIn {
        title { en: "Sign in", es: "Iniciar sesión" }
        from_platform {
            en: "To see your webhooks, sign in to your account and open your workspace's",
            es: "Para ver tus webhooks, inicia sesión en tu cuenta y, en tu espacio de trabajo, ve a",
        }
        platform_path { en: "Settings → Integrations → Webhooks", es: "Ajustes → Integraciones → Webhooks" }
        /// In place of both, if the path is not known.
        reload_host { en: "Reload the page to see your webhooks.", es: "Vuelve a cargar la página para ver tus webhooks." }
        from_account {
            en: "To see your webhooks, sign in to your account and open them from there.",
            es: "Para ver tus webhooks, inicia sesión en tu cuenta y ábrelos desde allí.",
        }
        with_account {
            en: "Sign in with your account, and you will be back on the page that you opened.",
            es: "Inicia sesión con tu cuenta y volverás a la página que abriste.",
        }
        to_platform { en: "Continue to your account", es: "Ir a tu cuenta" }
        with_token { en: "For developers and support", es: "Para desarrolladores y soporte" }
        token { en: "Token", es: "Token" }
        token_hint {
            en: "Workspace tokens start with rwt_.",
            es: "Los tokens de espacio de trabajo empiezan por rwt_.",
        }
        invalid_token { en: "Invalid or expired token", es: "Token no válido o caducado" }
        invalid_link {
            en: "This link has expired or has already been used. Open the console again from your platform's settings.",
            es: "Este enlace ha caducado o ya se ha utilizado. Vuelve a abrir la consola desde los ajustes de tu \
                 plataforma.",
        }
        rate_limited {
            en: "Too many failed attempts from this address. Try again in a minute.",
            es: "Demasiados intentos fallidos desde esta dirección. Inténtalo de nuevo en un minuto.",
        }
        switch_title { en: "Switch workspace?", es: "¿Cambiar de espacio de trabajo?" }
        signed_in_to(workspace: &str) {
            en: format!("You are signed in to {workspace}."),
            es: format!("Has iniciado sesión en {workspace}."),
        }
        signed_in_as_staff {
            en: "You are signed in as support staff.",
            es: "Has iniciado sesión como parte del equipo de soporte.",
        }
        signed_in_as_admin {
            en: "You are signed in as an administrator.",
            es: "Has iniciado sesión como administrador.",
        }
        switch_effect(workspace: &str) {
            en: format!("This link signs you in to {workspace} and ends your current session."),
            es: format!("Este enlace inicia sesión en {workspace} y cierra tu sesión actual."),
        }
        switch_to(workspace: &str) { en: format!("Switch to {workspace}"), es: format!("Cambiar a {workspace}") }
        keep_session { en: "Keep current session", es: "Mantener la sesión actual" }
    }
}
