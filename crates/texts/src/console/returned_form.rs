//! The texts about a form that returns with its input.

texts! {
    ReturnedForm {
        /// A background request has found no session.
        session_ended {
            en: "Your session has ended. Open the console again in another tab, then continue here.",
            es: "Tu sesión ha finalizado. Vuelve a abrir la consola en otra pestaña y continúa aquí.",
        }
        /// A form has stayed in the browser, because its page did not answer. Followed by the cause, if it is known.
        not_sent {
            en: "Not sent yet, because this page is not available at the moment. Your input is still here.",
            es: "Aún no se ha enviado, porque esta página no está disponible en este momento. Lo que escribiste sigue aquí.",
        }
        other_session {
            en: "Not saved yet: you signed in again after you opened this form. Check it and save again.",
            es: "Aún no se ha guardado: volviste a iniciar sesión después de abrir este formulario. Revísalo y guarda \
                 de nuevo.",
        }
        test_of_other_session {
            en: "Not sent yet: you signed in again after you opened the page. Send the test again.",
            es: "Aún no se ha enviado: volviste a iniciar sesión después de abrir la página. Envía la prueba de nuevo.",
        }
        conflict {
            en: "Not saved yet: someone else changed this webhook while you were editing it. Check the form and save \
                 again.",
            es: "Aún no se ha guardado: otra persona modificó este webhook mientras lo editabas. Revisa el formulario \
                 y guarda de nuevo.",
        }
        /// Followed by settings with their values.
        adopted { en: "The form now includes their changes:", es: "El formulario ya incluye sus cambios:" }
        contested {
            en: "You both changed these settings. The form has your values, and saving replaces theirs:",
            es: "Tú también cambiaste estos ajustes. El formulario tiene tus valores y, al guardar, sustituirán a los \
                 suyos:",
        }
        hidden_change {
            en: "They changed something that this form does not show, such as a secret. It stays as it is unless you \
                 enter another.",
            es: "Cambió algo que este formulario no muestra, como un secreto. Se conserva, salvo que introduzcas otro.",
        }
        /// The value of a setting that has none.
        not_set { en: "not set", es: "sin definir" }
        /// Followed by the names of fields.
        secrets {
            en: "We do not show secrets again. Enter these once more before you save:",
            es: "No volvemos a mostrar los secretos. Introduce estos otra vez antes de guardar:",
        }
    }
}
