// Fails unless each assembly in the arguments has an embedded PDB in which every source file is embedded and has a mapped path.
#:property PublishAot=false
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;

Guid embeddedSource = new("0E8A571B-6926-466E-B4AD-8AB04611F5FE"); // defined by the portable PDB format
foreach (string assembly in args)
{
    using PEReader file = new(File.OpenRead(assembly));
    DebugDirectoryEntry entry = file.ReadDebugDirectory()
        .Single(found => found.Type == DebugDirectoryEntryType.EmbeddedPortablePdb);
    using MetadataReaderProvider provider = file.ReadEmbeddedPortablePdbDebugDirectoryData(entry);
    MetadataReader symbols = provider.GetMetadataReader();
    foreach (DocumentHandle document in symbols.Documents)
    {
        string path = symbols.GetString(symbols.GetDocument(document).Name);
        bool isEmbedded = symbols
            .GetCustomDebugInformation(document)
            .Any(handle => symbols.GetGuid(symbols.GetCustomDebugInformation(handle).Kind) == embeddedSource);
        if (!isEmbedded || !path.StartsWith("/_/", StringComparison.Ordinal))
            throw new InvalidDataException($"{assembly}: {path} is not embedded, or its path is not mapped.");
    }
}
