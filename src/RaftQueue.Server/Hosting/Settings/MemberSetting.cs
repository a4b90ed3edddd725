namespace RaftQueue.Server.Hosting;

/// <summary>A configured cluster member.</summary>
/// <param name="Id">The node id, at least 1.</param>
/// <param name="Peer">The <c>host:port</c> of its peer listener.</param>
/// <param name="Http">The URL at which others reach its HTTP API.</param>
public sealed record MemberSetting(int Id, string Peer, string Http);
