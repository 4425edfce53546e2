# An example for RECADERO_EVENT_TYPES_FILE, which describes event types that are not built in.
# docs/guides/event-types.md explains the fields.
event_types:
  - event_type: contact.lifecycle.updated
    names:
      en: Contact Lifecycle Updated
      es: Ciclo de Vida del Contacto Actualizado
    uses:
      en: move deals in a CRM, notify sales, measure how long each stage takes
      es: mover oportunidades en un CRM, avisar a ventas, medir cuánto dura cada etapa
    sample:
      contact:
        id: 1
        firstName: Ana
        lastName: Lim
        phone: "+60123456789"
        email: ana@customer.test
        language: en
        countryCode: MY
        status: open
        created_at: 1663274081
      action: update
      lifecycle: Customer
      oldLifecycle: Hot Lead
      event_type: contact.lifecycle.updated
      event_id: 0198f1d2-0000-7000-8000-000000000010
    schema:
      type: object
      required: [contact, lifecycle, oldLifecycle]
      properties:
        contact:
          type: object
          required: [id]
          properties:
            id: {type: integer}
            phone: {type: [string, "null"]}
            email: {type: [string, "null"]}
        # Null if the contact has left the lifecycle, or had none.
        lifecycle: {type: [string, "null"]}
        oldLifecycle: {type: [string, "null"]}
