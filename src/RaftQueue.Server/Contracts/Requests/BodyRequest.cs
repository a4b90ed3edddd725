using System.Text.Json.Nodes;

namespace RaftQueue.Server.Contracts;

/// <summary>The base class for the parsed body of one kind of request. Each instance belongs to a single request.</summary>
public abstract class BodyRequest
{
    /// <summary>Whether the audit log may include this kind of body, which requires that it cannot contain a payload.</summary>
    public virtual bool IsShownInAudit => false;

    /// <summary>What the audit log records in place of a valid body that it may not include.</summary>
    public virtual string AuditSummary => "";

    /// <summary>Removes from a valid body what the audit log must not include although it includes the rest.</summary>
    public virtual void RedactForAudit(JsonNode body) { }

    /// <summary>The values in which invalid text does not reject the whole request.</summary>
    public virtual TextExemptions TextExemptions => TextExemptions.None;

    /// <summary>
    /// Reads the reader's current value and records errors in <see cref="RequestScratch.Errors"/>. Called once, by
    /// <see cref="BodyParsing.Run"/>.
    /// </summary>
    public abstract void Read(scoped ref ValueReader reader);
}
