# The platform's two event types that are not built in, for RECADERO_EVENT_TYPES_FILE.
# docs/guides/event-types.md explains the fields.
event_types:
  - event_type: contact.lifecycle.updated
    names:
      en: Contact Lifecycle Updated
      es: Ciclo de Vida del Contacto Actualizado
    uses:
      en: move deals in a CRM, notify sales, measure how long each stage takes
      es: mover oportunidades en un CRM, avisar a ventas, medir cuánto dura cada etapa
    message:
      en: "{contact}\nStage: {lifecycle}"
      es: "{contact}\nEtapa: {lifecycle}"
    sample:
      contact:
        id: 1
        firstName: Ana
        lastName: Lim
        phone: "+60123456789"
        email: ana@customer.test
        language: en
        profilePic: https://cdn.test/ana.png
        countryCode: MY
        status: open
        assignee: {id: 2, firstName: Bo, lastName: Peña, email: bo@team.test, role: agent}
        created_at: 1663274081
      action: update
      lifecycle: Customer
      oldLifecycle: Hot Lead
      event_id: 0198f1d2-0000-7000-8000-000000000010
  - event_type: call.ended
    names:
      en: Call Ended
      es: Llamada Finalizada
    uses:
      en: log calls in a CRM, store recordings and transcripts, follow up on missed calls
      es: registrar llamadas en un CRM, guardar grabaciones y transcripciones, devolver llamadas perdidas
    message:
      en: "Call with {contact}\nDuration: {call.durationSeconds} s"
      es: "Llamada con {contact}\nDuración: {call.durationSeconds} s"
    sample:
      contact:
        id: 1
        firstName: Ana
        lastName: Lim
        phone: "+60123456789"
        email: ana@customer.test
        language: en
        profilePic: https://cdn.test/ana.png
        countryCode: MY
        status: open
        assignee: {id: 2, firstName: Bo, lastName: Peña, email: bo@team.test, role: agent}
        created_at: 1663274081
      channel:
        id: 2
        name: WhatsApp
        source: whatsapp
        meta: "{}"
        created_at: 1701403960
        lastMessageTime: 1726740559
        lastIncomingMessageTime: 1726740558
      user: {id: 2, firstName: Bo, lastName: Peña, email: bo@team.test, role: agent}
      call:
        id: call_123
        status: completed
        direction: inbound
        start_time: 1726740600
        end_time: 1726740695
        durationSeconds: 95
        recordingURL: https://cdn.test/call_123.mp3
        transcript: Hello, I would like to change my order.
      event_id: 0198f1d2-0000-7000-8000-000000000011
