package files

import (
	"cmp"
	"mime"
	"path"
	"strings"
)

// Type returns the Content-Type for a name. It never looks at the content, which could turn an
// upload into a web page.
func Type(name string) string {
	extension := strings.ToLower(path.Ext(name))
	if t := types[extension]; t != "" {
		return t
	}
	return cmp.Or(mime.TypeByExtension(extension), "application/octet-stream")
}

const utf8 = "; charset=utf-8"

// types come before the system's table, which differs between machines, and which containers lack.
// HTML has no charset, because that would override the one that a page declares.
var types = map[string]string{
	".html":        "text/html",
	".htm":         "text/html",
	".shtml":       "text/html",
	".css":         "text/css" + utf8,
	".js":          "text/javascript" + utf8,
	".mjs":         "text/javascript" + utf8,
	".cjs":         "text/javascript" + utf8,
	".txt":         "text/plain" + utf8,
	".text":        "text/plain" + utf8,
	".xml":         "text/xml" + utf8,
	".csv":         "text/csv" + utf8,
	".md":          "text/markdown" + utf8,
	".ics":         "text/calendar" + utf8,
	".vcf":         "text/vcard" + utf8,
	".vtt":         "text/vtt" + utf8,
	".json":        "application/json",
	".map":         "application/json",
	".jsonld":      "application/ld+json",
	".geojson":     "application/geo+json",
	".webmanifest": "application/manifest+json",
	".xhtml":       "application/xhtml+xml",
	".rss":         "application/rss+xml",
	".atom":        "application/atom+xml",
	".xsl":         "application/xslt+xml",
	".xslt":        "application/xslt+xml",
	".wasm":        "application/wasm",
	".yaml":        "application/yaml",
	".yml":         "application/yaml",
	".apng":        "image/apng",
	".avif":        "image/avif",
	".bmp":         "image/bmp",
	".gif":         "image/gif",
	".heic":        "image/heic",
	".jpg":         "image/jpeg",
	".jpeg":        "image/jpeg",
	".jxl":         "image/jxl",
	".png":         "image/png",
	".svg":         "image/svg+xml",
	".tif":         "image/tiff",
	".tiff":        "image/tiff",
	".ico":         "image/vnd.microsoft.icon",
	".webp":        "image/webp",
	".otf":         "font/otf",
	".ttf":         "font/ttf",
	".woff":        "font/woff",
	".woff2":       "font/woff2",
	".eot":         "application/vnd.ms-fontobject",
	".aac":         "audio/aac",
	".flac":        "audio/flac",
	".mid":         "audio/midi",
	".midi":        "audio/midi",
	".m4a":         "audio/mp4",
	".mp3":         "audio/mpeg",
	".ogg":         "audio/ogg",
	".oga":         "audio/ogg",
	".opus":        "audio/ogg",
	".wav":         "audio/wav",
	".weba":        "audio/webm",
	".3gp":         "video/3gpp",
	".m4s":         "video/iso.segment",
	".ts":          "video/mp2t",
	".mp4":         "video/mp4",
	".m4v":         "video/mp4",
	".mpg":         "video/mpeg",
	".mpeg":        "video/mpeg",
	".ogv":         "video/ogg",
	".mov":         "video/quicktime",
	".webm":        "video/webm",
	".flv":         "video/x-flv",
	".mkv":         "video/x-matroska",
	".wmv":         "video/x-ms-wmv",
	".avi":         "video/x-msvideo",
	".m3u8":        "application/vnd.apple.mpegurl",
	".mpd":         "application/dash+xml",
	".gltf":        "model/gltf+json",
	".glb":         "model/gltf-binary",
	".pdf":         "application/pdf",
	".epub":        "application/epub+zip",
	".rtf":         "application/rtf",
	".ps":          "application/postscript",
	".eps":         "application/postscript",
	".doc":         "application/msword",
	".xls":         "application/vnd.ms-excel",
	".ppt":         "application/vnd.ms-powerpoint",
	".odp":         "application/vnd.oasis.opendocument.presentation",
	".ods":         "application/vnd.oasis.opendocument.spreadsheet",
	".odt":         "application/vnd.oasis.opendocument.text",
	".pptx":        "application/vnd.openxmlformats-officedocument.presentationml.presentation",
	".xlsx":        "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
	".docx":        "application/vnd.openxmlformats-officedocument.wordprocessingml.document",
	".kml":         "application/vnd.google-earth.kml+xml",
	".kmz":         "application/vnd.google-earth.kmz",
	".apk":         "application/vnd.android.package-archive",
	".jar":         "application/java-archive",
	".gz":          "application/gzip",
	".tgz":         "application/gzip",
	".rar":         "application/vnd.rar",
	".7z":          "application/x-7z-compressed",
	".tar":         "application/x-tar",
	".xz":          "application/x-xz",
	".zip":         "application/zip",
	".zst":         "application/zstd",
}
