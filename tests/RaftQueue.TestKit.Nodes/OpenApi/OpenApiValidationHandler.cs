namespace RaftQueue.TestKit.Nodes;

/// <summary>Fails the calling test if a response differs from the OpenAPI document.</summary>
public sealed class OpenApiValidationHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage response = await base.SendAsync(request, cancellationToken);
        string path = request.RequestUri!.AbsolutePath;
        int status = (int)response.StatusCode;
        string? mediaType = response.Content.Headers.ContentType?.MediaType;

        // Only JSON bodies are buffered, because an event stream never ends.
        bool hasJson = mediaType is "application/json" or "application/problem+json" && request.Method != HttpMethod.Head;
        byte[]? json = hasJson ? await response.Content.ReadAsByteArrayAsync(cancellationToken) : null;
        IReadOnlyList<string> differences = OpenApiContract.CheckResponse(request.Method, path, status, mediaType, json);
        if (differences.Count > 0)
        {
            response.Dispose();
            Assert.Fail(
                $"The {status} response to {request.Method} {path} differs from OpenApi/v1.json:\n"
                    + string.Join('\n', differences)
            );
        }

        return response;
    }
}
