using Confluent.Kafka;

namespace RaftQueue.Kafka.Tests;

public sealed class CredentialsTests
{
    private const int Minute = 60_000;

    private static readonly Error Rejection = new(ErrorCode.Local_Authentication, "SASL authentication error: Invalid password");

    private readonly Credentials _credentials = new();

    [Fact]
    public void CredentialsThatNeverWorkedAreRejectedAtOnce() => Assert.True(_credentials.IsFinal(Rejection, 0));

    [Fact]
    public void CredentialsThatWorkedMayBeRejectedForTwoMinutesInARow()
    {
        _credentials.OnAccepted();
        Assert.False(_credentials.IsFinal(Rejection, 0));
        _credentials.OnAccepted();
        Assert.False(_credentials.IsFinal(Rejection, 10 * Minute));
        Assert.False(_credentials.IsFinal(Rejection, 11 * Minute));
        Assert.True(_credentials.IsFinal(Rejection, 12 * Minute));
    }

    [Theory]
    [InlineData("Service Unavailable", 503)]
    [InlineData("Could not connect to server", -1)]
    public void ATokenMayBeRejectedForAsLongAsItCannotBeRefreshed(string reason, int status)
    {
        for (int minute = 0; minute <= 60; minute++)
        {
            Assert.False(_credentials.IsFinal(FailedRequest(reason, status), minute * Minute));
            Assert.False(_credentials.IsFinal(Rejection, minute * Minute));
        }

        Assert.True(_credentials.IsFinal(Rejection, 62 * Minute));
    }

    [Theory]
    [InlineData("{\n\"error\": \"invalid_client\"\n}", 400)]
    [InlineData("SSL certificate problem: self-signed certificate", -1)]
    public void OnlyATokenEndpointsThirdRejectionInARowIsFinal(string reason, int status)
    {
        int[] seconds = [0, 10, 3_600, 3_610, 3_620];
        Assert.Equal(
            [false, false, false, false, true],
            seconds.Select(second => _credentials.IsFinal(FailedRequest(reason, status), second * 1_000))
        );
    }

    private static string FailedRequest(string reason, int status) =>
        $"[thrd:background]: Failed to retrieve OIDC token from \"https://login/token\": {reason} ({status})";
}
