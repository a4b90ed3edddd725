using RaftQueue.Server.Tests.OpenApi;

namespace RaftQueue.Server.Tests.Support;

public sealed partial class TestNode
{
    static partial void AddResponseValidation(ref HttpMessageHandler handler) => handler = new OpenApiValidationHandler(handler);
}
