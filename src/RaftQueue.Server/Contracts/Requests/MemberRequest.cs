using System.Text;
using RaftQueue.Primitives;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Contracts;

/// <summary>The body of a request to add a member: its id, peer address and HTTP address.</summary>
public sealed class MemberRequest(RequestScratch scratch) : BodyRequest
{
    private const int MaxAddressBytes = 255;
    private static readonly Fields Names = new("id", "peer", "http");

    public NodeId Id { get; private set; }

    public string Peer { get; private set; } = "";

    public string Http { get; private set; } = "";

    public override bool IsShownInAudit => true;

    public override void Read(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, scratch.Errors, null, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string name))
        {
            if (name == "id")
                Id = new NodeId((int)(FieldReading.Integer(ref reader, scratch.Errors, name, 1, int.MaxValue) ?? 0));
            else if (name == "peer")
                Peer = Address(ref reader, name, SettingsReader.IsHostAndPort, SettingsReader.PeerRule);
            else
                Http = Address(ref reader, name, SettingsReader.IsHttpUrl, SettingsReader.HttpRule).TrimEnd('/');
        }

        if (scratch.Errors.Any)
            return;
        if (Id.IsNone)
            scratch.Errors.Add("id", "This field is required. Specify the NodeId of the new node.");
        if (Peer.Length == 0)
            scratch.Errors.Add(
                "peer",
                "This field is required. Specify the address at which other nodes reach the new node, such as node4:9090."
            );
        if (Http.Length == 0)
            scratch.Errors.Add(
                "http",
                "This field is required. Specify the URL at which clients reach the new node, such as http://node4:8080."
            );
    }

    private string Address(scoped ref ValueReader reader, string name, Predicate<string> isValid, string rule)
    {
        ReadOnlySpan<byte> text = FieldReading.String(ref reader, scratch.Errors, name, MaxAddressBytes);
        if (text.IsEmpty)
            return "";
        string address = Encoding.UTF8.GetString(text);
        if (!isValid(address))
            scratch.Errors.Add(name, $"Must be {rule}.");
        return address;
    }
}
